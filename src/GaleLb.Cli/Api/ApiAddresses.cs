using System.Diagnostics.CodeAnalysis;

namespace GaleLb.Cli.Api;

/// <summary>The addresses of the REST API: from <c>--api</c>, otherwise <c>GALECTL_API</c>, otherwise this machine.</summary>
internal static class ApiAddresses
{
    public const string Variable = "GALECTL_API";
    public const string Default = "http://127.0.0.1:5555";

    private static readonly char[] Separators = [',', ' '];

    /// <summary>Parses addresses. Each text may contain several, separated by commas or spaces.</summary>
    public static bool TryParse(IEnumerable<string> texts, [NotNullWhen(true)] out IReadOnlyList<Uri>? addresses, out string error)
    {
        List<Uri> found = [];
        addresses = null;
        foreach (string text in texts.SelectMany(t => t.Split(Separators, StringSplitOptions.RemoveEmptyEntries)))
        {
            string url = text.Contains("://", StringComparison.Ordinal) ? text : "http://" + text;
            if (!Uri.TryCreate(url, UriKind.Absolute, out Uri? address) || !IsHttpOrigin(address))
            {
                error = $"\"{text}\" is not the address of a replica's API; expected a value like \"{Default}\"";
                return false;
            }

            if (!found.Contains(address))
            {
                found.Add(address);
            }
        }

        error = found.Count == 0 ? $"no API address is given; expected a value like \"{Default}\"" : "";
        addresses = found.Count == 0 ? null : found;
        return found.Count > 0;
    }

    private static bool IsHttpOrigin(Uri address) =>
        address.Scheme is "http" or "https" && address.PathAndQuery == "/" && address.Host.Length > 0;
}

using System.Text;
using GaleLb.State.Services;

namespace GaleLb.Checks;

/// <summary>
/// Finds passwords that were written into a check instead of a file, by the command, header or parameter before them. Readers of the API
/// see them anyway, but logs go to other people.
/// </summary>
internal static class InlineSecrets
{
    private static readonly string[] Labels = ["auth", "pass", "pwd", "login", "token", "secret", "key", "cookie"];

    /// <summary>Returns the arguments of commands such as "AUTH secret" and "a1 LOGIN name secret".</summary>
    public static IEnumerable<string> InCommands(string text)
    {
        IEnumerable<string[]> lines =
            text.Split(['\r', '\n', '\0']).Select(line => line.Split([' ', '\t', '=', ':'], StringSplitOptions.RemoveEmptyEntries));
        IEnumerable<string> afterLabels = lines.SelectMany(words => words.SkipWhile(word => !IsLabel(word)).Skip(1));
        return afterLabels.Select(word => word.Trim('"', '\'')).Where(CanBeSecret);
    }

    public static IEnumerable<string> InRequest(ServiceCheck check)
    {
        IEnumerable<string> inHeaders = check.Headers.Where(header => IsLabel(header.Name)).SelectMany(header => header.Value.Split(' '));
        IEnumerable<string> inPath = ParametersOf(check.Path).Where(IsSecret).Select(parameter => parameter.Split('=', 2)[1]);
        return inHeaders.Concat(inPath).Where(CanBeSecret);
    }

    /// <summary>Returns a path with three asterisks as the value of each secret parameter.</summary>
    public static string Mask(string path) => path.Split('?', 2) is [var start, _]
        ? $"{start}?{string.Join('&', ParametersOf(path).Select(p => IsSecret(p) ? $"{p.Split('=')[0]}=***" : p))}"
        : path;

    private static string[] ParametersOf(string path) => path.Split('?', 2) is [_, var query] ? query.Split('&') : [];

    private static bool IsSecret(string parameter) => parameter.Split('=', 2) is [var name, _] && IsLabel(name);

    private static bool IsLabel(string word) => Labels.Any(label => word.Contains(label, StringComparison.OrdinalIgnoreCase));

    private static bool CanBeSecret(string word) => word.Any(char.IsLetterOrDigit)
        && !word.Contains(ServiceCheck.PasswordMark, StringComparison.Ordinal) && !ServerWords.MakeUp(Encoding.UTF8.GetBytes(word));
}

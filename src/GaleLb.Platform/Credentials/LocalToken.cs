using System.Net.Http.Headers;
using System.Security.Cryptography;

namespace GaleLb.Platform.Credentials;

/// <summary>
/// The token that a replica leaves for the administrators of its machine. It works only on loopback, and only until
/// that process ends. So another program that takes the port meanwhile gains nothing from it.
/// </summary>
public static class LocalToken
{
    public const string Prefix = "galelb-local.";

    private const string Loopback = "127.0.0.1";

    public static string Create() => Prefix + RandomNumberGenerator.GetHexString(48, lowercase: true);

    public static string DirectoryOf(Func<string, string?> variable) =>
        variable("GALE_RUNTIME_DIRECTORY") is { Length: > 0 } directory ? directory : "/run/gale-lb";

    /// <summary>The file is named after the network namespace and the port, so that no other server is sent its token.</summary>
    public static string PathOf(string directory, int port) =>
        Path.Combine(directory, $"token-{string.Concat((new FileInfo("/proc/self/ns/net").LinkTarget ?? "").Where(char.IsDigit))}-{port}");

    /// <summary>Returns null if that is no local replica with such a token, or this account is none of its administrators.</summary>
    public static string? Find(string directory, Uri api)
    {
        if (api is not { Scheme: "http", Host: Loopback or "localhost" })
            return null;
        try
        {
            string path = PathOf(directory, api.Port);
            return File.Exists(path) ? File.ReadAllText(path) : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // If the request needs the token, the replica says how to get it.
            return null;
        }
    }

    public static void AddTo(HttpRequestMessage request, string directory)
    {
        if (Find(directory, request.RequestUri!) is not { } token)
            return;
        // "localhost" can be ::1, where any account may listen.
        request.RequestUri = new UriBuilder(request.RequestUri!) { Host = Loopback }.Uri;
        request.Headers.Authorization = new AuthenticationHeaderValue("Bearer", token);
    }
}

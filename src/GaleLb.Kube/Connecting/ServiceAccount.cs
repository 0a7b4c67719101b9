using System.Globalization;
using System.Security.Cryptography;
using GaleLb.Platform;
using GaleLb.Platform.Credentials;

namespace GaleLb.Kube.Connecting;

/// <summary>Reads the address of the API server and the credentials that Kubernetes gives to a pod.</summary>
internal static class ServiceAccount
{
    private const string Mounted = "/var/run/secrets/kubernetes.io/serviceaccount";
    private const string Host = "KUBERNETES_SERVICE_HOST", Port = "KUBERNETES_SERVICE_PORT";

    /// <exception cref="InvalidDataException">This is no pod, or its account cannot be used.</exception>
    public static ServerAccess Load(Func<string, string?> environment, string directory = Mounted)
    {
        Uri address = Address(environment(Host), environment(Port));
        string authority = Path.Combine(directory, "ca.crt"), token = Path.Combine(directory, "token");
        try
        {
            ClientToken.Read(token);
            return new(address, ClientTls.Trusting(ClientTls.ReadCertificates(LimitedFile.ReadText(authority)), authority))
            {
                // The kubelet replaces the token before it expires.
                Token = () => ClientToken.Read(token),
            };
        }
        catch (InvalidDataException e)
        {
            throw new InvalidDataException($"the pod's service account: {e.Message}", e);
        }
        catch (Exception e) when (e is CryptographicException or IOException or UnauthorizedAccessException)
        {
            throw new InvalidDataException($"the pod's service account: {authority} cannot be used: {e.Message}", e);
        }
    }

    private static Uri Address(string? host, string? port)
    {
        if (string.IsNullOrEmpty(host))
            throw new InvalidDataException($"kubeconfig: is missing; expected a file, because this is no pod ({Host} is not set)");
        if (Uri.CheckHostName(host) == UriHostNameType.Unknown)
            throw new InvalidDataException($"{Host}: is \"{host}\"; expected an IP address or a host name");
        return ushort.TryParse(port, CultureInfo.InvariantCulture, out ushort number) && number > 0
            ? new UriBuilder(Uri.UriSchemeHttps, host, number).Uri
            : throw new InvalidDataException($"{Port}: is \"{port}\"; expected a port from 1 to 65535");
    }
}

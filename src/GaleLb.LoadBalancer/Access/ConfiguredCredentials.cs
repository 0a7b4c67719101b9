using GaleLb.Configuration.Options;
using GaleLb.Platform;
using GaleLb.Platform.Credentials;
using GaleLb.Rpc.Security;

namespace GaleLb.LoadBalancer.Access;

/// <summary>Finds the credentials that this replica would have after a restart. Not thread-safe.</summary>
internal sealed class ConfiguredCredentials
{
    private const string None = "none";

    /// <summary>Parsing a key takes far longer than reading its file.</summary>
    private (string? Text, string Id) _last = (null, "");

    /// <summary>Returns words for a result of <see cref="Read"/>.</summary>
    public static string Describe(string credentials) => credentials switch
    {
        None => "no TLS",
        KeyNames.Unreadable => "a cluster key that it cannot read",
        TlsIdentity.OwnCertificates => "your own certificates",
        _ => $"the cluster key {credentials}",
    };

    /// <summary>Returns their <see cref="TlsIdentity.Name"/>, or a word for the reason why there are none.</summary>
    public string Read(LoadBalancerSecurityOptions options)
    {
        if (options.ClusterKeyFile is not { } path)
            return options.HasTls ? TlsIdentity.OwnCertificates : None;
        try
        {
            string text = LimitedFile.ReadText(path);
            if (text != _last.Text)
                _last = (text, ClusterKey.Read(path).Id);
            return _last.Id;
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException or InvalidDataException)
        {
            return KeyNames.Unreadable;
        }
    }
}

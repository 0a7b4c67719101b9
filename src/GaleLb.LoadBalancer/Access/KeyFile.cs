using System.Net;
using GaleLb.Configuration.Options;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.Platform;
using GaleLb.Platform.Credentials;
using GaleLb.Rpc.Client;
using GaleLb.Rpc.Security;
using Grpc.Health.V1;

namespace GaleLb.LoadBalancer.Access;

/// <summary>A cluster key as it was read at the start. Taking another one while the replica runs would split the cluster.</summary>
internal sealed class KeyFile(string path, TimeProvider time)
{
    private long _checkedAt = time.GetTimestamp();
    private Finding[] _findings = [];

    public ClusterKey Key { get; } = ClusterKey.Read(path);

    /// <summary>Fails if the key cannot be read, after a handshake from which the other replicas learn that.</summary>
    public static async Task RequireAsync(string path, IPAddress own, IEnumerable<string> peers, TimeProvider time)
    {
        try
        {
            ClusterKey.Read(path);
        }
        catch (InvalidDataException)
        {
            TlsIdentity none = TlsIdentity.OfKey(KeyNames.Unreadable, new ClusterKey(ClusterKey.Create()).Authority, own: null, time);
            await Task.WhenAll(peers.Select(IPEndPoint.Parse).Select(async peer =>
            {
                using RpcChannel channel = new(new()
                {
                    Host = $"{peer.Address}",
                    Port = peer.Port,
                    Time = time,
                    Tls = none,
                    SourceAddress = own,
                });
                await new Health.HealthClient(channel).CheckAsync(new HealthCheckRequest());
            })).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw;
        }
    }

    public TlsIdentity Issue(IEnumerable<IPAddress> addresses) => TlsIdentity.OfKey(Key.Id, Key.Authority, Key.Issue(addresses), time);

    /// <summary>Returns a recent result of <see cref="Compare"/>. A finding ends as soon as its cause does. Not thread-safe.</summary>
    public IEnumerable<Finding> Read(LoadBalancerSecurityOptions onDisk, string? formerId)
    {
        if (_findings.Length > 0 || time.GetElapsedTime(_checkedAt) >= CertificateWatch.Interval)
        {
            _findings = [.. Compare(onDisk, formerId)];
            _checkedAt = time.GetTimestamp();
        }

        return _findings;
    }

    /// <summary>Says if the next start would find other keys than this replica uses, or could not read them.</summary>
    /// <param name="formerId">The id of the former key while this replica accepts it; otherwise null.</param>
    public IEnumerable<Finding> Compare(LoadBalancerSecurityOptions onDisk, string? formerId)
    {
        if (onDisk.ClusterKeyFile is not { } file)
            return [];
        try
        {
            string next = ClusterKey.Read(file).Id;
            string? nextFormer = onDisk.FormerClusterKeyFile is { } formerFile ? ClusterKey.Read(formerFile).Id : null;
            string? removal = next == formerId ? null : FindEarlyRemoval(formerId, nextFormer);
            if (next == Key.Id || removal is not null)
                return Finding.Each(FindingCode.CertificateFault, removal);
            string change = $"{file} now has the cluster key {next}, but this replica runs with {Key.Id} until a restart";
            return nextFormer == Key.Id
                ? Finding.Each(FindingCode.FileNotApplied, $"{change} (`{ReplicaAdvice.Here.Restart}`); a reload does not change the key")
                : Finding.Each(FindingCode.CertificateFault, $"{change}; first put that key back, or name it in former_cluster_key");
        }
        catch (InvalidDataException error)
        {
            return Finding.Each(FindingCode.CertificateFault, $"this replica would not start again: {error.Message}");
        }
    }

    private static string? FindEarlyRemoval(string? formerId, string? nextFormer) => formerId is null || formerId == nextFormer
        ? null
        : $"former_cluster_key no longer has the key {formerId}, but the change is not finished, so a restart would shut out those who "
            + "still use that key; put it back, or run `galectl security finish`";
}

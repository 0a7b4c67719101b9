using System.Net;
using GaleLb.Executable;
using GaleLb.LoadBalancer.Problems;
using GaleLb.Rpc.Client;
using GaleLb.Rpc.Security;
using Grpc.Health.V1;

namespace GaleLb.LoadBalancer.Access;

/// <summary>A cluster key as it was read at the start. Taking another one while the replica runs would split the cluster.</summary>
internal sealed class KeyFile(string path, TimeProvider time)
{
    private long _checkedAt = time.GetTimestamp();
    private string? _fault;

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

    /// <summary>Says if the next start would find another key, or none. Not thread-safe.</summary>
    public IEnumerable<Finding> Read()
    {
        if (time.GetElapsedTime(_checkedAt) >= CertificateWatch.Interval)
            (_fault, _checkedAt) = (FindFault(), time.GetTimestamp());
        return Finding.Each(FindingCode.CertificateFault, _fault);
    }

    private string? FindFault()
    {
        try
        {
            string id = ClusterKey.Read(path).Id;
            return id == Key.Id ? null
                : $"{path} now has the cluster key {id}, but this replica runs with {Key.Id}; before a restart, put that one back, or "
                    + "name it in former_cluster_key";
        }
        catch (InvalidDataException error)
        {
            return $"this replica would not start again: {error.Message}";
        }
    }
}

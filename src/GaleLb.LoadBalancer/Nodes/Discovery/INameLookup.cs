using GaleLb.Rpc.V1;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Nodes.Discovery;

/// <summary>How this machine looks up the names of nodes.</summary>
internal interface INameLookup
{
    /// <summary>The time for one attempt at one name server. The DNS library measures it with the real clock.</summary>
    TimeSpan DnsTimeout { get; }

    /// <summary>Resolves a host name. It may block.</summary>
    HostAddresses Resolve(string host, SourceFamily family);
}

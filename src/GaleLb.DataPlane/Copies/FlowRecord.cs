using GaleLb.DataPlane.Layout;

namespace GaleLb.DataPlane.Copies;

/// <summary>A confirmed flow or an answered handshake, by the key of its client's packets. It has this machine's times.</summary>
/// <param name="Proxy">How far its PROXY protocol header is.</param>
/// <param name="ProxyStart">The client's first sequence number, if the flow has such a header.</param>
public readonly record struct FlowRecord(GaleFlowKey Key, GaleFlow Flow, GaleFlowProxy Proxy = GaleFlowProxy.None, uint ProxyStart = 0)
{
    /// <summary>What translates the flow, if it began with a SYN cookie.</summary>
    public GaleCookieFlow? Cookie { get; init; }
}

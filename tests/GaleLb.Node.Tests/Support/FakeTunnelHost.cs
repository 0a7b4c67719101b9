using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane.Decapsulation;
using GaleLb.Node.Forwarding;

namespace GaleLb.Node.Tests.Support;

/// <summary>A host that only records the changes to it.</summary>
internal sealed class FakeTunnelHost : ITunnelHost
{
    private int _attached;

    public List<TunnelDevice> Tunnels { get; } = [];

    public Dictionary<IPAddress, string> Interfaces { get; } = [];

    /// <summary>The interface index, which changes when the interface is recreated.</summary>
    public int Index { get; set; } = 2;

    /// <summary>The role of the interface in <see cref="Interfaces"/>.</summary>
    public TunnelRole Role { get; set; } = TunnelRole.Addressed;

    public List<string> Steps { get; } = [];

    /// <summary>The number of times that the program was attached to an interface. It can be read while a node is running.</summary>
    public int Attached => Volatile.Read(ref _attached);

    public ImmutableArray<TunnelDevice> Devices() => [.. Tunnels];

    /// <summary>The interfaces beside the one with the node's address.</summary>
    public List<TunnelInterface> Others { get; } = [];

    /// <summary>The interfaces that refuse the program.</summary>
    public HashSet<string> Refusing { get; } = [];

    /// <summary>The replicas that were known when the interfaces were first chosen.</summary>
    public IPAddress[]? FirstReplicas { get; private set; }

    public ImmutableArray<TunnelInterface> InterfacesFor(IPAddress own, IEnumerable<IPAddress> replicas)
    {
        FirstReplicas ??= [.. replicas];
        return Interfaces.TryGetValue(own, out string? name)
            ? [new(name, Index, Role), .. Others]
            : throw new HostNetworkException($"{own} is on no interface");
    }

    public IUnwrapper Attach(string device, DecapsulationHook hook)
    {
        if (Refusing.Contains(device))
            throw new HostNetworkException("it has another program");
        Steps.Add($"attach {device}{(hook == DecapsulationHook.Auto ? "" : $" in {hook}")}");
        Interlocked.Increment(ref _attached);
        IsDetached = false;
        return new Unwrapper(device, this);
    }

    /// <summary>Another program has detached the program.</summary>
    public bool IsDetached { get; set; }

    public string[] Ahead { get; set; } = [];

    private sealed class Unwrapper(string device, FakeTunnelHost host) : IUnwrapper
    {
        public bool IsAttached => !host.IsDetached;

        public string Description => $"on {device}";

        public void Hold(IPAddress own, ImmutableArray<IPAddress> services) =>
            host.Steps.Add($"hold {string.Join(" ", services)} by {own}");

        public string[] KeepFirst() => host.Ahead;

        public string Count() => "3 packets unwrapped";

        public void Dispose() => host.Steps.Add($"detach {device}");
    }
}

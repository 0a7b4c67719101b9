using System.Collections.Immutable;
using System.Net;
using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane;
using GaleLb.DataPlane.Copies;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Pins;
using GaleLb.State.Forwarding;

namespace GaleLb.Bpf.Tests.Conversations;

/// <summary>The packet programs of one replica, with the parts of gale-lb that copy, end and sweep flows. Needs root.</summary>
internal sealed class Replica : IDisposable
{
    public const int Nodes = 3;
    public const ushort DnsPort = 53;
    private const uint FlowSets = 16;

    private readonly FlowEnder _ender;
    private readonly BpfMappedArray _changes;

    /// <summary>The copier finds the maps by their pins, and opens some only when a flow needs them.</summary>
    private readonly string _pinRoot = $"/sys/fs/bpf/galelb-conversations-{Guid.NewGuid():N}";

    /// <summary>The replicas use different source ports, so that a port names one flow of a client.</summary>
    private readonly uint _firstCursor;
    private (long Simulated, long Real) _clock;

    /// <param name="number">1 or 2.</param>
    public Replica(int number, PublicHook hook)
    {
        (Name, _firstCursor) = ($"replica {number}", (uint)number * 10_000);
        Sources = [GaleAddress.From(IPAddress.Parse($"10.2.0.{number}")), GaleAddress.From(IPAddress.Parse($"fd02::{number}"))];
        Rig = PacketRig.LoadCopying(hook, FlowSets);
        _changes = Rig.Map(FlowTable.Changes).MapMemory();
        _ender = new FlowEnder(
            Rig.Program(GaleObject.End), () => new FlowTable(name => Rig.Map(name).MapMemory(), Rig.Table.Seed), () => null, notices: null,
            TimeProvider.System)
        { HeldAddresses = () => [], AllSources = () => [] };
        Copier = OpenCopier();
    }

    public string Name { get; }

    public PacketRig Rig { get; }

    public FlowCopier Copier { get; }

    /// <summary>Its own source addresses, for IPv4 and IPv6.</summary>
    public ImmutableArray<GaleAddress> Sources { get; }

    /// <summary>Whether some changes of flows are still to be reported.</summary>
    public bool HasChanges => _changes.Bytes.ContainsAnyExcept((byte)0);

    /// <summary>Removes all flows, and sets up the services of <see cref="World"/> with the default timeouts.</summary>
    public void Reset(Replica other)
    {
        World.SetUp(Rig, Nodes, slot => (ushort)(slot % Nodes), flags: GaleConfigFlag.Leases);
        Rig.AvoidNodes();
        Rig.Map("config").TryLookUp(0u, out GaleConfig config).Should().BeTrue();
        (config.SourceV4[0], config.SourceV6[0]) = (Sources[0], Sources[1]);
        FlowTimeoutOptions defaults = new();
        TimeSpan[] timeouts =
        [
            default, defaults.SynSent, defaults.SynReceived, defaults.Established, defaults.Fin, defaults.TimeWait, defaults.Closed,
            defaults.UdpOneWay, defaults.Udp,
        ];
        for (int state = 0; state < timeouts.Length; state++)
            config.TimeoutMs[state] = (uint)timeouts[state].TotalMilliseconds;
        Rig.PutConfig(config);
        foreach (GaleAddress source in other.Sources)
            Rig.Map("address_leases").Update(source, new GaleLease { Flags = GaleLeaseFlag.Source });
        for (uint node = 0; node < Nodes; node++)
        {
            Rig.Map("source_cursors").Update(node, _firstCursor);
            Rig.Map("source_cursors").Update(World.FirstSix + node, _firstCursor);
        }

        foreach (GaleServiceKey key in Rig.Map("services").Keys<GaleServiceKey>())
        {
            Rig.Map("services").TryLookUp(key, out GaleService service);
            Rig.Map("services").Update(key with { Port = new Be16(DnsPort) }, service);
        }

        CookieRig.Enable(Rig);
        _changes.Bytes.Clear();
        Copier.Hold([.. Sources], TimeSpan.MaxValue);
        _clock = (0, Environment.TickCount64);
    }

    /// <summary>Ages the flows and the nodes' answers by the simulated time since the last call, whatever time has really passed.</summary>
    public Replica At(long nowMs)
    {
        long real = Environment.TickCount64;
        uint milliseconds = unchecked((uint)(nowMs - _clock.Simulated - (real - _clock.Real)));
        Rig.AgeFlows(milliseconds);
        Rig.AgeNodes(milliseconds, World.FirstSix + Nodes);
        _clock = (nowMs, real);
        return this;
    }

    public void Sweep()
    {
        Rig.Map("sweep").Update(0u, default(GaleSweep));
        for (GaleSweep reached = default; reached.Next < FlowSweeper.PositionAfter(FlowSets); Rig.Map("sweep").TryLookUp(0u, out reached))
            FlowSweeper.RunStep(Rig.Program(GaleObject.Sweep), (int)FlowSweeper.PositionAfter(FlowSets));
    }

    /// <summary>Ends a flow as <c>galectl disconnect</c> does. Returns whether it was open here.</summary>
    public bool Disconnect(Route route) => _ender.End(FlowFilter.Everything with
    {
        Client = new IPNetwork(route.Client.Address, route.IsIPv4 ? 32 : 128),
        SourcePort = (ushort)route.Source.Port,
    }) > 0;

    /// <summary>Whether a client has a flow or a copy that counts as an open connection.</summary>
    public bool CountsAsOpen(IPEndPoint client)
    {
        IPNetwork alone = new(client.Address, client.Address.GetAddressBytes().Length * 8);
        return !FlowListing.Read(Rig.Table, FlowFilter.Everything with { Client = alone, State = FlowFilter.Open }, 1, nowMs: 0).IsEmpty;
    }

    /// <summary>Returns the flow with this route; null if there is none.</summary>
    public GaleFlow? Find(Route route)
    {
        GaleFlowKey answer = new()
        {
            Source = GaleAddress.From(route.Node.Address),
            SourcePort = new Be16((ushort)route.Node.Port),
            Destination = GaleAddress.From(route.Source.Address),
            DestinationPort = new Be16((ushort)route.Source.Port),
            Protocol = route.Protocol,
        };
        bool isFound = Rig.Table.TryLookUpReverse(answer, out GaleFlowKey client, out GaleFlow flow);
        return isFound && client.Source == GaleAddress.From(route.Client.Address) ? flow : null;
    }

    public void Dispose()
    {
        Copier.Dispose();
        _ender.Dispose();
        _changes.Dispose();
        Rig.Dispose();
        Directory.Delete(_pinRoot, recursive: true);
    }

    private FlowCopier OpenCopier()
    {
        using Rollback rollback = new();
        PinDirectory pins = PinDirectory.Open(_pinRoot, rollback);
        rollback.Keep();
        try
        {
            foreach (string name in Rig.MapNames)
                Rig.Map(name).Pin(pins.Path(name));
            return FlowCopier.Open(pins, Rig.Table.Seed, () => [], TimeProvider.System);
        }
        catch
        {
            Directory.Delete(_pinRoot, recursive: true);
            throw;
        }
    }
}

using System.Net;
using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Layout;
using GaleLb.State.Blocks;
using GaleLb.State.Forwarding;

namespace GaleLb.Bpf.Tests.Fuzz;

/// <summary>The settings of a service that <see cref="PacketChecker"/> needs.</summary>
internal sealed record FuzzService(
    ForwardingMode Forwarding, uint Ring, HashPolicy Hash, ushort TargetPort, bool Proxy = false, bool IsRestricted = false,
    GaleServiceFlag Policy = GaleServiceFlag.None);

/// <summary>
/// The content of the maps during one session, generated from its seed. Each port has a different forwarding mode. The settings that affect
/// the result of a packet vary, and only some next hops have VLAN tags. The addresses are those of bpf/cases/world.py, so that the packets
/// of the test cases also match services and nodes here.
/// </summary>
internal sealed class FuzzWorld
{
    public const ushort PortFirst = 20_000;
    public const ushort PortLast = 60_000;
    public const ushort ControlPort = 22;
    public const ushort NodePort = 8080;
    public const int Nodes = 3;
    public const uint ClientConnections = 4;
    private const int FirstV6 = 100;
    private const uint CursorFirst = 1_000;
    private const ushort PortWithoutNodes = 83;
    private const ushort PortOfOtherFamily = 84;
    private const ushort PortCollides = 85;
    private const int ListenerEvery = 7;

    // The port range of one service. The nodes use other ports for it.
    private const ushort RangeFirst = 86;
    private const ushort RangeLast = 88;

    public static readonly ushort[] Ports =
        [80, 81, 82, PortWithoutNodes, PortOfOtherFamily, PortCollides, RangeFirst, RangeFirst + 1, RangeLast];
    public static readonly UInt128[] Vips = [FiveTuple.Number(World.VipFour.Address), FiveTuple.Number(World.VipSix.Address)];
    public static readonly UInt128[] Sources = [FiveTuple.Number(World.SourceFour), FiveTuple.Number(World.SourceSix)];

    /// <summary>The blocked ranges. They contain one client in sixteen and apply only if blocks are enabled in the configuration.</summary>
    private static readonly (IPAddress Address, byte Length)[] Blocked = [(IPAddress.Parse("198.18.64.0"), 20), (IPAddress.Parse(
        "2001:db8:c::1000:0"), 100)];

    /// <summary>The networks that restricted services allow. They contain half of the clients.</summary>
    private static readonly ClientPrefix[] Allowed = [new(IPAddress.Parse("198.18.0.0"), 17), new(IPAddress.Parse("2001:db8:c::"), 97)];

    private readonly Dictionary<(UInt128 Address, ushort Port, byte Protocol), FuzzService> _services = [];
    private readonly Dictionary<UInt128, int> _nodeIndexes = [];
    private readonly HashSet<int> _givenUp = [];
    private readonly bool _areSourcesExclusive;
    private readonly bool _areVipsTheHosts;
    private readonly Dictionary<int, GaleNode> _nodes = [];

    public FuzzWorld(PacketRig rig, int seed)
    {
        Random random = new(seed);
        rig.Reset();
        bool isRestricted = seed % 4 == 1;
        Config = DrawConfig(random);
        GaleServiceFlag policy = seed % 3 == 2 ? GaleServiceFlag.Least | GaleServiceFlag.ClientLimits : GaleServiceFlag.None;
        if (policy != GaleServiceFlag.None)
            Config = Config with { Flags = Config.Flags | GaleConfigFlag.Limits };
        rig.PutConfig(Config);
        AddPolicies(rig, policy);
        GaleControlPorts control = default;
        foreach (ushort port in (ushort[])[ControlPort, PortCollides])
            control.Tcp.Add(port);
        control.Udp.Add(PortCollides);
        rig.PutControlPorts(control);
        (_areSourcesExclusive, _areVipsTheHosts) = (seed % 3 == 0, seed % 5 > 1);
        GaleSourcePorts sourcePorts = _areSourcesExclusive ? new() { ExclusiveV4 = 1, ExclusiveV6 = 1 } : default;
        for (int port = 0; port <= ushort.MaxValue; port += ListenerEvery)
            sourcePorts.Skipped.Add((ushort)port);
        rig.PutSourcePorts(sourcePorts);
        for (int index = 0; index < Nodes; index++)
        {
            AddNode(rig, random, index, IPAddress.Parse($"10.2.0.{11 + index}"));
            AddNode(rig, random, FirstV6 + index, IPAddress.Parse($"fd02::{0x11 + index:x}"));
        }

        foreach ((IPAddress address, byte length) in Blocked)
            rig.Map("blocks").Update(GaleBlockKey.From(new ClientPrefix(address, length)), 0u);
        rig.PutRing(0, slot => (ushort)(slot % Nodes));
        rig.PutRing(1, slot => (ushort)(FirstV6 + (slot % Nodes)));
        foreach (UInt128 vip in Vips)
            AddServices(rig, vip, random.Next(3), proxy: seed % 2 == 0, isRestricted, policy);
    }

    public GaleConfig Config { get; }

    public bool SourceNat => !Config.Flags.HasFlag(GaleConfigFlag.NoSourceNat);

    public bool ClampMss => Config.Flags.HasFlag(GaleConfigFlag.ClampMss);

    /// <summary>The next hops by node index.</summary>
    public Dictionary<int, GaleNextHop> Hops { get; } = [];

    public static bool IsControlPort(byte protocol, ushort port) =>
        port == PortCollides || (port == ControlPort && protocol == PacketBuilder.Tcp);

    /// <summary>Whether a port stays with the host although a service has it.</summary>
    public bool IsProtected(byte protocol, ushort port) => _areVipsTheHosts && IsControlPort(protocol, port);

    public bool IsNatSource(UInt128 address, ushort port) =>
        Sources.Contains(address)
        && (_areSourcesExclusive ? port >= GaleLimit.PortLowest : port is >= PortFirst and <= PortLast && port % ListenerEvery != 0);

    /// <summary>Returns the value of source_cursors with which this source port is next.</summary>
    public uint CursorBefore(ushort port) => (uint)(port - (_areSourcesExclusive ? GaleLimit.PortLowest : PortFirst) - 1);

    public FuzzService? Service(UInt128 address, ushort port, byte protocol) => _services.GetValueOrDefault((address, port, protocol));

    /// <summary>Returns the port of an address that uses the given forwarding mode.</summary>
    public ushort PortOf(ForwardingMode forwarding, UInt128 vip) =>
        Ports.First(port => _services[(vip, port, PacketBuilder.Tcp)].Forwarding == forwarding);

    public static uint Hash(FuzzService service, in FiveTuple tuple) => RingModel.Hash(
        new IPEndPoint(FiveTuple.Address(tuple.Source), tuple.SourcePort),
        new IPEndPoint(FiveTuple.Address(tuple.Destination), tuple.DestinationPort),
        tuple.Protocol, service.Hash == HashPolicy.Source, World.Seed);

    /// <summary>Returns the index of the node that the ring selects, or -1.</summary>
    public static int Choose(FuzzService service, in FiveTuple tuple)
    {
        if (service.Ring == GaleLimit.RingNone)
            return -1;
        int slot = (int)((ulong)Hash(service, tuple) * GaleLimit.RingSlots >> 32);
        return (service.Ring == 0 ? 0 : FirstV6) + (slot % Nodes);
    }

    /// <summary>Whether both nodes are in the ring of a service.</summary>
    public static bool AreInOneRing(FuzzService service, int one, int other)
    {
        int first = service.Ring == 0 ? 0 : FirstV6;
        return service.Ring != GaleLimit.RingNone && one >= first && one < first + Nodes && other >= first && other < first + Nodes;
    }

    public UInt128 NodeAddress(int index) => FiveTuple.Number(_nodes[index].Address.ToIPAddress());

    /// <summary>Returns the index of the node with this address, or -1.</summary>
    public int NodeOf(UInt128 address) => _nodeIndexes.GetValueOrDefault(address, -1);

    public bool IsGivenUp(int index) => _givenUp.Contains(index);

    public bool IsBlocked(UInt128 client) =>
        Config.Flags.HasFlag(GaleConfigFlag.Blocks)
        && Blocked.Any(b => new IPNetwork(b.Address, b.Length).Contains(FiveTuple.Address(client)));

    /// <summary>Whether a service gets no packets from a client.</summary>
    public bool IsRefused(FuzzService service, UInt128 client) =>
        IsBlocked(client)
        || (service.IsRestricted && !Allowed.Any(
            network => new IPNetwork(network.Address, network.Length).Contains(FiveTuple.Address(client))));

    /// <summary>Marks a node as given up. From now on, packets of its flows are rejected.</summary>
    public void GiveUp(PacketRig rig, int index)
    {
        _givenUp.Add(index);
        rig.Map("nodes").Update((uint)index, _nodes[index] with { Flags = GaleNodeFlag.Valid | GaleNodeFlag.Refuse });
    }

    public override string ToString() =>
        $"port 80 {_services[(Vips[0], 80, PacketBuilder.Tcp)].Forwarding} and {_services[(Vips[1], 80, PacketBuilder.Tcp)].Forwarding}, "
        + $"flags {Config.Flags}, "
        + $"public mtu {Config.PublicMtu}, hops {string.Join(' ', Hops.Select(hop => $"{hop.Key}:{hop.Value.Mtu}/{hop.Value.VlanCount}"))}";

    private static GaleConfig DrawConfig(Random random)
    {
        GaleConfig config = new()
        {
            Flags = GaleConfigFlag.Ranges | (random.Next(4) == 0 ? GaleConfigFlag.NoSourceNat : GaleConfigFlag.None) | (random.Next(2) == 0
                ? GaleConfigFlag.ClampMss : GaleConfigFlag.None)
                | (random.Next(2) == 0 ? GaleConfigFlag.Blocks : GaleConfigFlag.None),
            HashSeed = World.Seed,
            PublicIfindex = 1,
            PrivateIfindex = 1,
            PortFirst = PortFirst,
            PortLast = PortLast,
            OnNodeFailure = (RefusalPolicy)random.Next(2),
            OnNoNodes = (RefusalPolicy)random.Next(2),
            OnNoFlow = (RefusalPolicy)random.Next(2),
            SourceV4Count = 1,
            SourceV6Count = 1,
            TunnelBitsV4 = (byte)random.Next(0, 9),
            TunnelBitsV6 = (byte)random.Next(0, 33),
            PublicMtu = random.Next(3) == 0 ? 600u : 1500u,
        };
        // Much longer than a session, so that no flow expires.
        for (int state = 1; state < 9; state++)
            config.TimeoutMs[state] = 3_600_000;
        config.SourceV4[0] = GaleAddress.From(World.SourceFour);
        config.SourceV6[0] = GaleAddress.From(World.SourceSix);
        config.TunnelSourceV4 = GaleAddress.From(World.SourceFour);
        config.TunnelSourceV6 = GaleAddress.From(World.SourceSix);
        return config;
    }

    private void AddNode(PacketRig rig, Random random, int index, IPAddress address)
    {
        _nodes[index] = new GaleNode { Address = GaleAddress.From(address), Generation = 1, Flags = GaleNodeFlag.Valid };
        _nodeIndexes[FiveTuple.Number(address)] = index;
        Hops[index] = new GaleNextHop
        {
            Ifindex = 1,
            Mtu = random.Next(3) == 0 ? 600u : 1500u,
            DestinationMac = new MacAddress(0x06, 0xa1, 0, 0, 0, (byte)index),
            SourceMac = new MacAddress(0x06, 0xf2, 0, 0, 0, 1),
            State = GaleNextHopState.Resolved,
            VlanCount = (byte)(random.Next(2) == 0 ? 0 : random.Next(1, 3)),
            VlanTci = new VlanTags2(new Be16(100), new Be16(200)),
        };
        rig.Map("nodes").Update((uint)index, _nodes[index]);
        rig.Map("next_hops").Update((uint)index, Hops[index]);
        rig.HopPlaces = [.. Hops.Keys.Select(n => (uint)n)];
        // The ports in the packets of the test cases are outside this range, so these packets do not match a flow of the session by
        // accident.
        rig.Map("source_cursors").Update((uint)index, CursorFirst);
    }

    /// <summary>All services share their counts.</summary>
    private static void AddPolicies(PacketRig rig, GaleServiceFlag flags)
    {
        GaleServicePolicy policy = new() { Flags = flags, Members = 2 * Nodes, ClientConnections = ClientConnections };
        for (uint id = 1; id < RangeFirst - 79; id++)
            rig.Map("service_policies").Update(id, policy);
        for (uint n = 0; n < 2 * Nodes; n++)
            rig.Map("service_members").Update(n, new GaleMember { NodeIndex = (n / Nodes * FirstV6) + (n % Nodes), Weight = 100 + n });
    }

    private void AddRange(PacketRig rig, UInt128 vip, byte protocol, ForwardingMode forwarding, uint ring)
    {
        GaleAddress address = GaleAddress.From(FiveTuple.Address(vip));
        for (ushort port = RangeFirst; port <= RangeLast; port++)
        {
            _services[(vip, port, protocol)] = new FuzzService(
                forwarding, ring, HashPolicy.FiveTuple, (ushort)(NodePort + port - RangeFirst));
        }

        rig.Map("services").Update(
            new GaleServiceKey { Address = address, Port = new Be16(RangeFirst), Protocol = protocol, Range = 1 },
            new GaleService
            {
                Ring = ring,
                ServiceId = RangeFirst - 79,
                TargetPort = new Be16(NodePort - RangeFirst),
                Forwarding = forwarding,
                Flags = GaleServiceFlag.Range,
            });
        foreach (GaleRangeKey block in GaleRangeKey.Cover(address, protocol, RangeFirst, RangeLast))
            rig.Map("service_ranges").Update(block, new Be16(RangeFirst));
    }

    /// <param name="proxy">The nodes of TCP services with L4 get a PROXY protocol header, except for the range of ports.</param>
    /// <param name="isRestricted">All services but the range of ports are for some clients only.</param>
    /// <param name="policy">Of services with L4, except for the range of ports.</param>
    private void AddServices(PacketRig rig, UInt128 vip, int turn, bool proxy, bool isRestricted, GaleServiceFlag policy)
    {
        uint ring = FiveTuple.IsIpv4(vip) ? 0u : 1u;
        GaleAddress address = GaleAddress.From(FiveTuple.Address(vip));
        foreach (byte protocol in (byte[])[PacketBuilder.Tcp, PacketBuilder.Udp])
        {
            AddRange(rig, vip, protocol, (ForwardingMode)(turn % 3), ring);
            foreach (ushort port in Ports.Where(port => port < RangeFirst))
            {
                FuzzService service = port switch
                {
                    PortWithoutNodes => new FuzzService(ForwardingMode.L4, GaleLimit.RingNone, HashPolicy.FiveTuple, NodePort),
                    PortOfOtherFamily => new FuzzService(ForwardingMode.L3, 1 - ring, HashPolicy.FiveTuple, port),
                    _ => new FuzzService(
                        (ForwardingMode)((port + turn) % 3), ring, port == 81 ? HashPolicy.Source : HashPolicy.FiveTuple, NodePort),
                };
                service = service with
                {
                    Proxy = proxy && protocol == PacketBuilder.Tcp && service.Forwarding == ForwardingMode.L4,
                    IsRestricted = isRestricted,
                    Policy = service.Forwarding != ForwardingMode.L4 ? GaleServiceFlag.None
                        : protocol == PacketBuilder.Tcp ? policy : policy & GaleServiceFlag.Least,
                };
                _services[(vip, port, protocol)] = service;
                rig.Map("services").Update(
                    new GaleServiceKey { Address = address, Port = new Be16(port), Protocol = protocol },
                    new GaleService
                    {
                        Ring = service.Ring,
                        ServiceId = (ushort)(port - 79),
                        TargetPort = new Be16(service.TargetPort),
                        Forwarding = service.Forwarding,
                        Hash = service.Hash,
                        Flags = (service.Proxy ? GaleServiceFlag.Proxy : GaleServiceFlag.None) | (isRestricted ? GaleServiceFlag.Allow
                            : GaleServiceFlag.None) | (_areVipsTheHosts ? GaleServiceFlag.None : GaleServiceFlag.ControlPorts)
                            | service.Policy,
                    });
                foreach (ClientPrefix network in Allowed)
                    rig.Map("allowed_clients").Update(GaleAllowedKey.From(new ServiceId((ushort)(port - 79)), network), 0u);
            }
        }

        rig.Map("services").Update(
            new GaleServiceKey { Address = address, Protocol = FiveTuple.IsIpv4(vip) ? FrameView.Icmp : FrameView.IcmpV6 },
            new GaleService { Ring = GaleLimit.RingNone });
    }
}

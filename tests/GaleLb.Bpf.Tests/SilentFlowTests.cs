using System.Collections.Immutable;
using System.Net;
using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Planning;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;

namespace GaleLb.Bpf.Tests;

/// <summary>
/// Which connections of a failed node end. The programs use the real clock, so the time before their packets passes on a clock that begins
/// in the past, and ends at the present.
/// </summary>
public sealed class SilentFlowTests : IClassFixture<PacketRig>, IDisposable
{
    private static readonly ImmutableHashSet<GaleAddress> Sources = [GaleAddress.From(World.SourceFour), GaleAddress.From(World.SourceSix)];

    private readonly PacketRig _rig;
    private readonly Clock _time = new();
    private readonly FlowEnder _ender;
    private ImmutableHashSet<GaleAddress>? _held;
    private bool _isIPv4 = true;

    public SilentFlowTests(PacketRig rig)
    {
        _rig = rig;
        World.SetUp(rig, 1, _ => 0);
        _ender = new FlowEnder(rig.Program(GaleObject.End), OpenTable, () => _held, notices: null, _time)
        {
            HeldAddresses = () => [],
            AllSources = () => _held is null ? [] : Sources,
        };
    }

    public void Dispose() => _ender.Dispose();

    [RootTheory]
    [InlineData(true)]
    [InlineData(false)]
    public void Pass_AfterFlowGrace_KeepsOnlyTheConnectionsOnWhichTheNodeSendsData(bool ipv4)
    {
        _isIPv4 = ipv4;
        Connection answered = Open(1), halfClosed = Open(2), acknowledged = Open(3), idle = Open(4), earlier = Open(5);
        FromNode(earlier, [1]);
        FromClient(halfClosed, PacketBuilder.Ack | PacketBuilder.Fin);
        FailForFlowGrace();

        FromNode(answered, [1]);
        FromNode(halfClosed, [1]);
        FromClient(acknowledged, PacketBuilder.Ack, [1]);
        FromNode(acknowledged, []);
        Pass();

        ((Connection[])[answered, halfClosed, acknowledged, idle, earlier]).Select(Lasts).Should().Equal(true, true, false, false, false);
    }

    [RootFact]
    public void Pass_NodeFallsSilentLater_EndsTheConnectionThen()
    {
        Connection connection = Open(1);
        FailForFlowGrace();
        _time.Now = TimeProvider.System.GetTimestamp();
        FromNode(connection, [1]);

        _time.Add(seconds: 32);
        Pass();
        Lasts(connection).Should().BeTrue();
        _time.Now = TimeProvider.System.GetTimestamp();
        _time.Add(seconds: 37);
        Pass();

        Lasts(connection).Should().BeFalse();
    }

    [RootFact]
    public void Pass_WithinFlowGrace_EndsNothing()
    {
        Connection connection = Open(1);
        Fail(NodeFlows.Keep);

        _time.Add(seconds: 60);
        Pass();

        Lasts(connection).Should().BeTrue();
    }

    /// <summary>As after a restart: the programs have noted nothing before the table.</summary>
    [RootFact]
    public void Pass_FirstTableIsPastFlowGrace_WatchesTheNodeFirst()
    {
        Connection connection = Open(1);
        Fail(NodeFlows.RefuseSilent);

        EndsOnlyAfterTheWholeSilence(connection);
    }

    [RootFact]
    public void Pass_SourceAddressIsElsewhere_WaitsUntilThisReplicaHasHeldItForTheWholeSilence()
    {
        _held = [];
        Connection connection = Open(1);
        FailForFlowGrace();
        Pass();
        Lasts(connection).Should().BeTrue();

        _held = Sources;

        EndsOnlyAfterTheWholeSilence(connection);
    }

    [RootFact]
    public void Pass_ServiceHasALongerGrace_LeavesItsConnections()
    {
        Connection connection = Open(1);
        Fail(NodeFlows.RefuseSilent, watchedService: 2);

        _time.Add(seconds: 60);
        Pass();

        Lasts(connection).Should().BeTrue();
    }

    private void EndsOnlyAfterTheWholeSilence(Connection connection)
    {
        Pass();
        _time.Add(seconds: 25);
        Pass();
        Lasts(connection).Should().BeTrue();
        _time.Add(seconds: 5);
        Pass();
        Lasts(connection).Should().BeFalse();
    }

    private void FailForFlowGrace()
    {
        _time.Add(seconds: -30);
        Fail(NodeFlows.Keep);
        _time.Now = null;
        Fail(NodeFlows.RefuseSilent);
    }

    private void Fail(NodeFlows flows, ushort watchedService = 1)
    {
        ushort index = _isIPv4 ? (ushort)0 : World.FirstSix;
        IPAddress address = World.Node(_isIPv4, 0);
        _rig.Map("nodes").Update(
            (uint)index,
            new GaleNode { Address = GaleAddress.From(address), Generation = 1, Flags = GaleNodeFlag.Valid | GaleNodeFlag.Watched });
        NodeRow node = new(new NodeIndex(index), new Generation(1), "node", address, 0, flows) { WatchedServices = [new(watchedService)] };
        ServiceRow service = ServiceRows.Tcp(1, "web", World.Vip(_isIPv4).Address, 80, 8080, null);
        _ender.FollowNodes(new ForwardingTable(new LogIndex(1), [service], [], [node]) { Digest = "" }, new LocalBinding([]));
    }

    private FlowTable OpenTable() => new(name => _rig.Map(name).MapMemory(), _rig.Table.Seed);

    private void Pass()
    {
        using FlowTable table = OpenTable();
        _ender.EndSilent(table);
    }

    private Connection Open(int number)
    {
        IPEndPoint client = World.Client(_isIPv4, number);
        ParsedFrame syn = FromClient(new(client, client, client), PacketBuilder.Syn);
        Connection connection = new(client, syn.Source, syn.Destination);
        FromNode(connection, [], PacketBuilder.Syn | PacketBuilder.Ack);
        FromClient(connection, PacketBuilder.Ack);
        return connection;
    }

    private bool Lasts(Connection connection) => FromClient(connection, PacketBuilder.Ack).Destination.Equals(connection.Node);

    private ParsedFrame FromClient(Connection connection, byte flags, byte[]? data = null) => ParsedFrame.From(
        _rig.Run(GaleObject.XdpPublic, PacketBuilder.Build(connection.Client, World.Vip(_isIPv4), PacketBuilder.Tcp, flags, data)).Frame);

    private void FromNode(Connection connection, byte[] data, byte flags = PacketBuilder.Ack)
    {
        byte[] segment = PacketBuilder.Build(connection.Node, connection.Source, PacketBuilder.Tcp, flags, data);
        ParsedFrame.From(_rig.Run(GaleObject.TcPrivate, segment).Frame).Destination.Should().Be(connection.Client);
    }

    private sealed record Connection(IPEndPoint Client, IPEndPoint Source, IPEndPoint Node);

    /// <summary>Stands still once it is set.</summary>
    private sealed class Clock : TimeProvider
    {
        public long? Now { get; set; }

        public void Add(int seconds) => Now = GetTimestamp() + (seconds * TimestampFrequency);

        public override long GetTimestamp() => Now ?? base.GetTimestamp();
    }
}

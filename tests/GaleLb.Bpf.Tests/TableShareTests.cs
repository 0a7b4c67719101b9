using System.Net;
using System.Runtime.InteropServices;
using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Layout;
using GaleLb.State.Forwarding;

namespace GaleLb.Bpf.Tests;

/// <summary>Services compete for a flow table of one bucket. Each has its id as its port, and the first two use UDP.</summary>
public sealed class TableShareTests(TableShareTests.OneBucket bucket) : IClassFixture<TableShareTests.OneBucket>
{
    private const int Time = 2, Voice = 3, Web = 4, Mail = 5, Slots = GaleLimit.FlowSlots;

    private int _clients;
    private PacketRig? _rig;

    private PacketRig Rig => _rig ?? bucket.Rig;

    [RootTheory]
    [InlineData(Web)]
    [InlineData(Voice)]
    public void Table_FullOfOneServicesDatagrams_GivesAnotherServiceItsHalf(int other)
    {
        SetUp();
        Open(Time, Slots).Should().Be(Slots);

        Open(other, Slots).Should().Be(Slots / 2);

        Open(Time, 1).Should().Be(0);
        (Count(Time), Count(other)).Should().Be((Slots / 2, Slots / 2));
    }

    [RootFact]
    public void Table_IsFull_LosesTheYoungestFlowOfTheLargestService()
    {
        SetUp();
        Open(Voice, 10);
        Open(Time, Slots - 10);
        int youngest = _clients - 1;

        Open(Web, 1).Should().Be(1);

        (Count(Voice), Count(Time)).Should().Be((10, Slots - 11));
        Rig.Flows(halfOpen: false).Should().NotContain(found => found.Key.SourcePort.Host == World.Client(true, youngest).Port);
    }

    [RootFact]
    public void Table_MostlyOfConnections_EvictsNeitherThemNorTheFlowsOfSmallerServices()
    {
        SetUp();
        Open(Voice, 10);
        Open(Web, Slots - 10);

        Open(Mail, 1).Should().Be(0);
        Open(Time, 1).Should().Be(0);

        (Count(Voice), Count(Web)).Should().Be((10, Slots - 10));
    }

    [RootFact]
    public void Syns_OfAFlood_EvictOneFlowAndThenEachOther()
    {
        SetUp();
        Open(Time, Slots);

        for (int n = 0; n < Slots; n++)
        {
            Send(World.Client(true, _clients++), Web, PacketBuilder.Syn);
            Rig.Age(1_000);
        }

        Count(Time).Should().Be(Slots - 1);
    }

    [RootFact]
    public void Flood_RefillsEachSlotThatItFrees_EvictsNoFlowFromBeforeIt()
    {
        SetUp();
        int[] real = [.. Enumerable.Range(_clients, 5).Select(client => World.Client(true, client).Port)];
        Open(Time, Slots);

        for (int n = 0; n < real.Length; n++)
        {
            Send(World.Client(true, _clients++), Web, PacketBuilder.Syn);
            Rig.Age(1_000);
            Open(Time, 1).Should().Be(1);
        }

        Rig.Flows(halfOpen: false).Select(found => (int)found.Key.SourcePort.Host).Should().Contain(real);
    }

    [RootFact]
    public void Search_ServicesOpenFlows_OnlyTheLargestOneLosesAny()
    {
        int[] services = [Time, Voice, Web, Mail];
        for (int seed = 1; seed <= 10; seed++)
        {
            Random random = new(seed);
            SetUp();
            for (int burst = 0; burst < 12; burst++)
            {
                int service = services[random.Next(services.Length)];
                for (int left = random.Next(1, 20); left > 0; left--)
                {
                    Dictionary<int, int> before = services.ToDictionary(id => id, Count);
                    int most = before.Values.Max();
                    bool mustYield = most > before[service] + 1 && Math.Max(before[Time], before[Voice]) == most;

                    int opened = Open(service, 1);

                    opened.Should().Be(before.Values.Sum() < Slots || mustYield ? 1 : 0, $"seed {seed}");
                    services.Where(id => Count(id) < before[id] && (id >= Web || before[id] < most)).Should().BeEmpty($"seed {seed}");
                }
            }
        }
    }

    [RootTheory]
    [InlineData(Mail)]
    [InlineData(Voice)]
    public void Connections_OfOneOfSeveralServices_LeaveATenthToTheOthers(int other)
    {
        SetUp(GaleConfigFlag.SeveralL4);

        Open(Web, 2 * Slots).Should().Be(Slots - 3);

        Open(other, Slots).Should().Be(3);
        Count(Web).Should().Be(Slots - 3);
    }

    [RootFact]
    public void Connections_ThatWereReset_DoNotFillTheTable()
    {
        SetUp(GaleConfigFlag.SeveralL4);
        int first = _clients;
        Open(Web, Slots - 3);
        for (int client = first; client < first + 3; client++)
            Send(World.Client(true, client), Web, PacketBuilder.Rst);

        Open(Web, Slots).Should().Be(3);
    }

    [RootFact]
    public void Connections_OneBucketIsFullByChance_UseAllOfIt()
    {
        using PacketRig two = PacketRig.Load(flowSets: 2);
        _rig = two;
        SetUp(GaleConfigFlag.SeveralL4);
        two.Map("config").TryLookUp(0u, out GaleConfig config).Should().BeTrue();

        int opened = 0;
        for (int client = 0; client < 6 * Slots; client++)
        {
            GaleFlowKey key = new()
            {
                Source = GaleAddress.From(World.Client(true, client).Address),
                SourcePort = new Be16((ushort)World.Client(true, client).Port),
                Destination = GaleAddress.From(World.VipFour.Address),
                DestinationPort = new Be16(Web),
                Protocol = PacketBuilder.Tcp,
            };
            _clients = client;
            opened += Open(Web, FlowTable.Position(key, 2, config.FlowSeed).Set);
        }

        opened.Should().Be(Slots);
    }

    [RootFact]
    public void Port_OfAnEvictedFlow_IsNotHeldAnyMore()
    {
        SetUp();
        Open(Time, Slots);

        Open(Web, Slots / 2);

        ulong[] words = MemoryMarshal.Cast<byte, ulong>(Rig.Table.PortMemory.Bytes).ToArray();
        words.Count(word => (GalePortMark)(word >> 48) == GalePortMark.Held).Should().Be(Slots);
    }

    private static byte ProtocolOf(int service) => service < Web ? PacketBuilder.Udp : PacketBuilder.Tcp;

    private void SetUp(GaleConfigFlag flags = default)
    {
        World.SetUp(Rig, 3, slot => (ushort)(slot % 3), flags: flags);
        Rig.IgnoreWaits();
        for (ushort id = Time; id <= Mail; id++)
        {
            Rig.Map("services").Update(
                new GaleServiceKey { Address = GaleAddress.From(World.VipFour.Address), Port = new Be16(id), Protocol = ProtocolOf(id) },
                new GaleService { ServiceId = id, TargetPort = new Be16(8080), Forwarding = ForwardingMode.L4 });
        }
    }

    /// <summary>Lets new clients send all that confirms a flow. Returns how many of them have reached a node with all of it.</summary>
    private int Open(int service, int clients) => Enumerable.Range(0, clients).Count(_ =>
    {
        IPEndPoint client = World.Client(true, _clients++);
        if (Send(client, service, PacketBuilder.Syn) is not { } atNode)
            return false;
        Rig.Run(
            GaleObject.TcPrivate,
            PacketBuilder.Build(atNode.Destination, atNode.Source, ProtocolOf(service), PacketBuilder.Syn | PacketBuilder.Ack));
        Rig.Age(3_000);
        return Send(client, service, PacketBuilder.Ack) is not null;
    });

    private ParsedFrame? Send(IPEndPoint client, int service, byte flags)
    {
        (uint verdict, byte[] frame) = Rig.Run(
            GaleObject.XdpPublic, PacketBuilder.Build(client, new IPEndPoint(World.VipFour.Address, service), ProtocolOf(service), flags));
        bool isAnswer = frame.AsSpan(30, 4).SequenceEqual(client.Address.GetAddressBytes());
        return Verdict.Name(GaleObject.XdpPublic, verdict) == Verdict.Redirect && !isAnswer ? ParsedFrame.From(frame) : null;
    }

    private int Count(int service) =>
        Rig.Flows(halfOpen: false).Count(found => found.Flow.Direction == GaleFlowDirection.Forward && found.Flow.ServiceId == service);

    public sealed class OneBucket : IDisposable
    {
        internal PacketRig Rig { get; } = PacketRig.Load(flowSets: 1);

        public void Dispose() => Rig.Dispose();
    }
}

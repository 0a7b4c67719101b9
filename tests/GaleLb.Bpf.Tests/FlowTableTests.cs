using System.Collections.Concurrent;
using System.Net;
using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Layout;

namespace GaleLb.Bpf.Tests;

/// <summary>The flow table, as the programs and user space see it.</summary>
public sealed class FlowTableTests
{
    [RootTheory]
    [InlineData(true)]
    [InlineData(false)]
    public void Table_FilledByPrograms_IsReadAlikeInCSharp(bool ipv4)
    {
        const int flows = 2_000;
        using PacketRig rig = PacketRig.Load();
        World.SetUp(rig, 3, slot => (ushort)(slot % 3));
        for (int number = 0; number < flows; number++)
            rig.Run(GaleObject.XdpPublic, PacketBuilder.Build(World.Client(ipv4, number), World.Vip(ipv4), PacketBuilder.Udp));

        IReadOnlyList<(GaleFlowKey Key, GaleFlow Flow)> all = rig.Flows(halfOpen: true);
        all.Should().HaveCount(2 * flows, "each is found in both directions");
        foreach ((GaleFlowKey key, GaleFlow flow) in all.Where(found => found.Flow.Direction == GaleFlowDirection.Forward))
        {
            rig.Table.TryLookUp(key, out GaleFlow found).Should().BeTrue();
            found.Should().Be(flow);
        }
    }

    [RootFact]
    public void Table_FilledInCSharp_IsWhatProgramsGoBy()
    {
        using PacketRig rig = PacketRig.Load();
        World.SetUp(rig, 3, slot => (ushort)(slot % 3));
        for (int number = 0; number < 500; number++)
        {
            IPEndPoint client = World.Client(ipv4: true, number);
            GaleFlowKey key = new()
            {
                Source = GaleAddress.From(client.Address),
                SourcePort = new Be16((ushort)client.Port),
                Destination = GaleAddress.From(World.VipFour.Address),
                DestinationPort = new Be16((ushort)World.VipFour.Port),
                Protocol = PacketBuilder.Tcp,
            };
            rig.Table.Put(key, new GaleFlow
            {
                Source = GaleAddress.From(World.SourceFour),
                SourcePort = new Be16((ushort)(30_000 + number)),
                Destination = GaleAddress.From(World.NodeFour(2)),
                DestinationPort = new Be16(8080),
                NodeGeneration = 1,
                NodeIndex = 2,
                ServiceId = 1,
                State = GaleFlowState.Established,
            });
            (uint verdict, byte[] frame) = rig.Run(
                GaleObject.XdpPublic, PacketBuilder.Build(client, World.VipFour, PacketBuilder.Tcp, PacketBuilder.Ack));
            Verdict.Name(GaleObject.XdpPublic, verdict).Should().Be(Verdict.Redirect);
            ParsedFrame.From(frame).Source.Should().Be(new IPEndPoint(World.SourceFour, 30_000 + number));
        }
    }

    /// <summary>Ranks have 15 bits and wrap. The ages leave five minutes for the test.</summary>
    [RootTheory]
    [InlineData(1)]
    [InlineData(750)]
    public void Table_WithFullBucket_EvictsTheOldestEvictableFlow(int ageStep)
    {
        const int slots = GaleLimit.FlowSlots, evictable = 0x8000;
        using PacketRig rig = PacketRig.Load(flowSets: 1);
        World.SetUp(rig, 3, slot => (ushort)(slot % 3));
        for (int client = 0; client < slots; client++)
            Open(client);
        int now = rig.FlowSet(0).Rank[0];

        for (int oldest = 0; oldest < slots; oldest++)
        {
            for (int n = 0; n < slots; n++)
            {
                int rank = n % 4 == 3 ? 0 : evictable | (now - ((slots - n) * ageStep));
                rig.FlowSet(0).Rank[(oldest + (7 * n)) % slots] = (ushort)rank;
            }

            uint version = rig.FlowSet(0).Slot[oldest].Version;
            Open(slots + oldest);
            rig.FlowSet(0).Slot[oldest].Version.Should().NotBe(version, "slot {0} has the oldest flow", oldest);
        }

        void Open(int client) =>
            rig.Run(GaleObject.XdpPublic, PacketBuilder.Build(World.Client(ipv4: true, client), World.VipFour, PacketBuilder.Udp));
    }

    /// <summary>
    /// The table is much too small, so that each new flow evicts another one, on all CPUs at the same time. If the answer of a node reaches
    /// a client, that client must have used this source port towards this node, and the packet must have the ports of that client's
    /// connection. No entry may mix two flows.
    /// </summary>
    [RootFact]
    public void Table_PushedOutOnAllProcessorsAtOnce_MixesNoTwoFlows()
    {
        const int threads = 4, perThread = 10_000;
        using PacketRig rig = PacketRig.Load(flowSets: 2);
        World.SetUp(rig, 2, slot => (ushort)(slot % 2));
        ConcurrentBag<(IPEndPoint Source, IPEndPoint Node, IPEndPoint Client)> sent = [], returned = [];
        Parallel.For(0, threads, new ParallelOptions { MaxDegreeOfParallelism = threads }, thread =>
        {
            for (int number = 0; number < perThread; number++)
            {
                IPEndPoint client = World.Client(ipv4: true, (thread * perThread) + number);
                ParsedFrame atNode = ParsedFrame.From(
                    rig.Run(GaleObject.XdpPublic, PacketBuilder.Build(client, World.VipFour, PacketBuilder.Tcp, PacketBuilder.Syn)).Frame);
                sent.Add((atNode.Source, atNode.Destination, client));
                (uint verdict, byte[] frame) = rig.Run(
                    GaleObject.TcPrivate,
                    PacketBuilder.Build(atNode.Destination, atNode.Source, PacketBuilder.Tcp, PacketBuilder.Syn | PacketBuilder.Ack));
                if (Verdict.Name(GaleObject.TcPrivate, verdict) == Verdict.Redirect)
                    returned.Add((atNode.Source, atNode.Destination, ParsedFrame.From(frame).Destination));
            }
        });
        returned.Should().NotBeEmpty();
        returned.Except(sent).Should().BeEmpty();
    }

    /// <summary>
    /// A slot is overwritten with another flow and back all the time, in the same way as the programs do it. Meanwhile, a reader finds
    /// either the complete flow or none. Neither forwarded packets nor reads from user space may contain parts of the other flow.
    /// </summary>
    [RootFact]
    public void Table_WhoseSlotIsReplacedWhileItIsRead_GivesNoMixture()
    {
        const int reads = 100_000;
        using PacketRig rig = PacketRig.Load(flowSets: 1);
        World.SetUp(rig, 3, slot => (ushort)(slot % 3));
        IPEndPoint client = World.Client(ipv4: true, 1);
        (GaleFlowKey Key, GaleFlow Flow) ours = Opened(rig, client), theirs = Opened(rig, World.Client(ipv4: true, 2));
        rig.Table.Put(ours.Key, ours.Flow);
        byte[] packet = PacketBuilder.Build(client, World.VipFour, PacketBuilder.Tcp, PacketBuilder.Ack);

        using CancellationTokenSource end = new();
        Task writing = Task.Factory.StartNew(
            () => Replace(rig, ours.Key, theirs.Key, end.Token), default, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        int sent = 0, read = 0;
        try
        {
            for (int number = 0; number < reads; number++)
            {
                (uint verdict, byte[] frame) = rig.Run(GaleObject.XdpPublic, packet);
                ParsedFrame left = ParsedFrame.From(frame);
                left.ChecksumsRight.Should().BeTrue();
                // Without a flow, the packet gets a reset, or is dropped above their limit.
                if (Verdict.Name(GaleObject.XdpPublic, verdict) == Verdict.Redirect && !left.Destination.Equals(client))
                {
                    sent++;
                    (Address(left.Source), Address(left.Destination)).Should().Be(
                        ((ours.Flow.Source, ours.Flow.SourcePort), (ours.Flow.Destination, ours.Flow.DestinationPort)));
                }

                if (!rig.Table.TryLookUp(ours.Key, out GaleFlow found))
                    continue;
                read++;
                (found with { LastSeenMs = 0 }).Should().Be(ours.Flow with { LastSeenMs = 0 });
            }
        }
        finally
        {
            end.Cancel();
            writing.Wait();
        }

        sent.Should().BePositive();
        read.Should().BePositive();
    }

    private static (GaleAddress Address, Be16 Port) Address(IPEndPoint end) => (GaleAddress.From(end.Address), new Be16((ushort)end.Port));

    /// <summary>Returns the forward entry of a flow that was created by a first packet, changed to an established one.</summary>
    private static (GaleFlowKey Key, GaleFlow Flow) Opened(PacketRig rig, IPEndPoint client)
    {
        rig.Run(GaleObject.XdpPublic, PacketBuilder.Build(client, World.VipFour, PacketBuilder.Tcp, PacketBuilder.Syn));
        (GaleFlowKey key, GaleFlow flow) = rig.Flows(halfOpen: true)
            .Single(found => (found.Key.Source, found.Key.SourcePort) == Address(client));
        return (key, flow with { State = GaleFlowState.Established });
    }

    private static void Replace(PacketRig rig, GaleFlowKey one, GaleFlowKey other, CancellationToken end)
    {
        ref GaleFlowSlot slot = ref rig.FlowSet(0).Slot[SlotOf(rig, one)];
        GaleFlowSlot own = slot, theirs = rig.FlowSet(0).Slot[SlotOf(rig, other)];
        uint version = slot.Version;
        for (bool isOne = true; !end.IsCancellationRequested || !isOne; isOne = !isOne)
        {
            Volatile.Write(ref slot.Version, ++version);
            Interlocked.MemoryBarrier();
            slot = (isOne ? theirs : own) with { Version = version };
            Volatile.Write(ref slot.Version, ++version);
            Thread.SpinWait(20);
        }
    }

    private static int SlotOf(PacketRig rig, GaleFlowKey key) =>
        Enumerable.Range(0, GaleLimit.FlowSlots).Single(n => rig.Table.TryRead(0, n, out GaleFlowKey found, out _) && found == key);

    [Theory]
    [InlineData(262_144, 65_536)]
    [InlineData(1_024, 33_554_432)]
    [InlineData(33_554_432, 1_024)]
    public void Sets_ForTheFlowsConfigured_HaveRoomForAllOfThem(uint established, uint halfOpen)
    {
        double slots = (double)FlowTable.SetsFor(established, halfOpen) * GaleLimit.FlowSlots;
        slots.Should().BeInRange((double)established + halfOpen, 2.1 * ((double)established + halfOpen) + GaleLimit.FlowSlots);
    }
}

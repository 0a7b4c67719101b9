using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Layout;
using GaleLb.State.Forwarding;

namespace GaleLb.Bpf.Tests;

/// <summary>Tests maps whose time stamps are so old that they seem to be ahead of the clock, which has 32 bits.</summary>
public sealed class WrapTests(PacketRig rig) : IClassFixture<PacketRig>
{
    private const uint DayMs = 86_400_000, Half = 1u << 31, NearlyAll = uint.MaxValue - 50_000;

    private readonly Dialogue _talk = new(rig);

    [RootTheory]
    [InlineData(Half)]
    [InlineData(NearlyAll)]
    public void Syn_HandshakesTookAllPortsLongAgo_OpensAConnection(uint agoMs)
    {
        const int Ports = 4;
        World.SetUp(rig, 1, _ => 0, ports: Ports);
        rig.IgnoreWaits();
        Enumerable.Range(100, 50).Count(client => _talk.FromClient(client, PacketBuilder.Syn) is not null).Should().Be(Ports);

        StayIdle(agoMs);

        _talk.Establish(0);
    }

    [RootTheory]
    [InlineData(Half)]
    [InlineData(NearlyAll)]
    public void Syn_NodeLastAnsweredLongAgo_CountsAsUnanswered(uint agoMs)
    {
        World.SetUp(rig, 1, _ => 0);
        _talk.Establish(0);
        StayIdle(agoMs);

        _talk.Begin(1);

        rig.Silence(0).Clients.Should().NotBe(0);
    }

    [RootTheory]
    [InlineData(Half)]
    [InlineData(NearlyAll)]
    public void Syn_NodeWasSilentLongAgo_BeginsAnotherSilence(uint agoMs)
    {
        World.SetUp(rig, 1, _ => 0);
        _talk.Begin(0);
        StayIdle(agoMs);

        _talk.Begin(1);

        rig.Silence(0).SinceMs.Should().Be(rig.Flows(halfOpen: true)[0].Flow.CreatedMs);
    }

    [RootTheory]
    [InlineData(Half + DayMs)]
    [InlineData(NearlyAll)]
    public void RepeatedSyn_NodeLastAnsweredLongAgo_GoesToAnotherNode(uint agoMs)
    {
        World.SetUp(rig, 2, slot => (ushort)(slot % 2), HashPolicy.Source);
        _talk.Establish(0);
        StayIdle(agoMs);
        ParsedFrame first = _talk.Begin(0);

        rig.Age(1_000);

        _talk.Begin(0).Destination.Should().NotBe(first.Destination);
    }

    [RootTheory]
    [InlineData(30, true)]
    [InlineData(47, true)]
    [InlineData(50, false)]
    [InlineData(101, false)]
    public void Connection_InUseForManyDays_GoesOnAndHasItsAgeOrNone(int days, bool hasAge)
    {
        World.SetUp(rig, 1, _ => 0);
        ParsedFrame atNode = _talk.Establish(0);

        for (int day = 0; day < days; day++)
        {
            rig.Age(DayMs, GaleFlowState.Established);
            (_talk.FromClient(0, PacketBuilder.Ack)?.Source).Should().Be(atNode.Source);
            Sweep();
        }

        TimeSpan? age = FlowListing.Read(rig.Table, FlowFilter.Everything, 1, MonotonicClock.Milliseconds(TimeProvider.System))[0].Age;
        int? expected = hasAge ? days : null;
        (age?.Days).Should().Be(expected);
    }

    /// <summary>The flows expire on the first day. The time stamps of the nodes stay.</summary>
    private void StayIdle(uint milliseconds)
    {
        rig.Age(DayMs);
        Sweep();
        rig.Age(milliseconds - DayMs);
    }

    private void Sweep()
    {
        GaleSweep walked = default;
        rig.Map("sweep").Update(0u, walked);
        while (walked.Next < FlowSweeper.PositionAfter(PacketRig.FlowSets))
        {
            FlowSweeper.RunStep(rig.Program(GaleObject.Sweep));
            rig.Map("sweep").TryLookUp(0u, out walked);
        }
    }
}

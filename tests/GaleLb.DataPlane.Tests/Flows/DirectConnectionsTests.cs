using System.Net;
using GaleLb.DataPlane.Flows;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Tests.Flows;

public sealed class DirectConnectionsTests
{
    private const ulong Spoke = 1 << 16;
    private const ulong Open = 0xabcd_0123_0000_0000 | (5 << 17) | Spoke | (3 << 14) | 9;

    /// <summary>A word has only the low 15 bits of the generation.</summary>
    private static readonly NodeRow Node = new(new NodeIndex(9), new Generation(0x8005), "a", IPAddress.Loopback, 0, NodeFlows.Keep);

    private readonly ManualTime _time = new();
    private readonly DirectConnections _direct;

    public DirectConnectionsTests() => _direct = new DirectConnections(TimeSpan.FromMinutes(4), _time);

    [Fact]
    public void Count_WordsOfAllKinds_HasTheOpenOnesOfThePresentNode()
    {
        const ulong halfOpen = Open - (2 << 14), ending = Open - (1 << 14), ofFormerNode = Open - (1 << 17);
        ulong[] words = [Open, 0, halfOpen, ending, ofFormerNode, Open + 1, Open];

        Count(words).Should().Be(2);
        _direct.Count(words, [Node with { Flows = NodeFlows.Refuse }]).Should().BeEmpty();
        _direct.Count(words, [Node with { Flows = NodeFlows.RefuseSilent }]).Should().BeEmpty();
    }

    [Fact]
    public void RunRound_SilentForTheTimeout_StopsCountingAndKeepsTheNode()
    {
        ulong[] words = [Open, Open];
        List<long> counts = [];
        for (int round = 0; round < 6; round++)
        {
            _direct.IsRoundDue.Should().BeFalse();
            _time.Advance(TimeSpan.FromMinutes(1));
            _direct.IsRoundDue.Should().BeTrue();
            words[1] = Open;
            _direct.RunRound(words);
            counts.Add(Count(words));
        }

        counts.Should().Equal(2, 2, 2, 2, 1, 1);
        words[0].Should().Be(Open - Spoke);
    }

    [Fact]
    public void Reset_OpenConnections_CountAgainWithTheirNextPacket()
    {
        ulong[] words = [Open, Open];
        _direct.RunRound(words);
        words[0] = Open;

        _direct.Reset(words);

        Count(words).Should().Be(0);
        words.Should().Equal(Open - Spoke, Open - Spoke);
        words[0] = Open;
        Count(words).Should().Be(1);
    }

    [Fact]
    public void HasLostAddress_AddressStaysAway_IsTrueOnce()
    {
        IPAddress[] both = [IPAddress.Loopback, IPAddress.IPv6Loopback], one = [IPAddress.Loopback];
        List<bool> lost = [];
        foreach (IPAddress[] served in new[] { both, one, both, one, one, one })
        {
            lost.Add(_direct.HasLostAddress(served));
            _time.Advance(DirectConnections.MoveTime / 2);
        }

        lost.Should().Equal(false, false, false, false, true, false);
    }

    [Fact]
    public void HasLostAddress_ItsNextReplicaReportsConnections_IsFalse()
    {
        _direct.HasLostAddress([IPAddress.Loopback]);
        _time.Advance(DirectConnections.MoveTime);

        _direct.HasLostAddress([], IPAddress.Loopback).Should().BeFalse();
    }

    [Fact]
    public void Count_TwoRowsWithOneName_HasTheirSum() =>
        _direct.Count([Open, Open + 1], [Node, Node with { Index = new NodeIndex(10) }])["a"].Should().Be(2);

    private long Count(ulong[] words) => _direct.Count(words, [Node]).GetValueOrDefault("a");
}

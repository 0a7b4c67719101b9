using System.Threading.Channels;
using GaleLb.Consensus.Wire;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Tests.Peers;

public sealed class BusyPeerTests
{
    [Fact]
    public async Task Send_LargeMessage_TakesAnotherConnectionAndNoLease()
    {
        Channel<(string Connection, bool HasLease)> received = Channel.CreateUnbounded<(string, bool)>();
        await using PeerDouble peer = await PeerDouble.StartAsync(new MemberId(0x22));
        peer.Received = async (frame, connection) => await received.Writer.WriteAsync((connection, frame.LeaseRequest is not null));
        await using NodeSide side = await NodeSide.LinkedToAsync(peer);
        side.Network.Leaving += (_, frame) => frame.LeaseRequest = new();
        AppendRequest body = new(SoleReplica.Id, peer.Id, new Term(1), LogIndex.Zero, Term.Zero, [], LogIndex.Zero);
        CalledMessage message = new(body.From, body.To, body.Term, 1, IsAnswer: false, body);

        side.Network.Send(message with { IsBulk = true });
        (string Connection, bool HasLease) large = await received.Reader.ReadAsync();
        side.Network.Send(message);
        (string Connection, bool HasLease) small = await received.Reader.ReadAsync();

        small.Connection.Should().NotBe(large.Connection);
        (large.HasLease, small.HasLease).Should().Be((false, true));
    }

    [Theory]
    [InlineData(false, 0, false, true)]
    [InlineData(true, 0, false, false)]
    [InlineData(false, 0x33, false, false)]
    [InlineData(false, 0, true, false)]
    public async Task IsElecting_OnlyIfAMajorityIsReachedAndHasNoLeader(bool hasLeader, uint theirLeader, bool isLost, bool expected)
    {
        await using NodeSide side = new();
        side.AddMember(new MemberId(0x22), "10.98.2.2:9090");
        side.AddMember(new MemberId(0x33), "10.98.2.3:9090");
        side.Time.Advance(TimeSpan.FromSeconds(1));
        side.Meet(new Introduction { MemberId = 0x22, Address = "10.98.2.2:9090", LeaderId = theirLeader });
        if (isLost)
            side.Network.Lost("10.98.2.2:9090", Grpc.Core.Status.DefaultCancelled);

        side.Network.IsElecting(side.Replica.Status with { LeaderContact = hasLeader }).Should().Be(expected);
    }
}

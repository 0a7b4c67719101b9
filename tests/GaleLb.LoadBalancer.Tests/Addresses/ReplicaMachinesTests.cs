using System.Net;
using GaleLb.LoadBalancer.Addresses;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Peers;
using GaleLb.Rpc.V1;
using GaleLb.State.Log;
using Google.Protobuf;

namespace GaleLb.LoadBalancer.Tests.Addresses;

public sealed class ReplicaMachinesTests
{
    [Fact]
    public void Of_HasTheOtherMembersThatMayForward()
    {
        Membership membership = new(
            [.. Enumerable.Range(1, 4).Select(n => new Member(new MemberId((ulong)n), $"10.0.0.{n}:9090", MemberRole.Voter))]);
        PeerDirectory peers = new();
        Introduce(2, new Introduction { OwnAddresses = { ByteString.CopyFrom(10, 1, 0, 2), ByteString.CopyFrom(1) } });
        Introduce(3, new Introduction { Witness = true });
        Introduce(5, new Introduction());
        MachineView local = new([], [IPAddress.Parse("10.0.0.254")]);

        DataPlane.NextHops.OtherReplicas found = ReplicaMachines.Of(membership, new MemberId(1), peers, local);

        found.Addresses.Select(a => (a.Replica, $"{a.Address}", a.IsIntroduced)).Should().Equal(
            ("10.0.0.2:9090", "10.0.0.2", true), ("10.0.0.2:9090", "10.1.0.2", true), ("10.0.0.4:9090", "10.0.0.4", false));
        found.Gateways.Should().Equal(local.Gateways);
        found.Should().Be(ReplicaMachines.Of(membership, new MemberId(1), peers, local), "equal lists cause no work");

        void Introduce(int number, Introduction theirs) => peers.Update($"10.0.0.{number}:9090", r => r with { Introduction = theirs });
    }
}

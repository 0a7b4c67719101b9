using System.Net;
using GaleLb.Consensus;
using GaleLb.LoadBalancer.Access;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.Tests.Support;
using GaleLb.State.Log;
using Grpc.Core;
using Microsoft.AspNetCore.Http;

namespace GaleLb.LoadBalancer.Tests.Access;

public sealed class PeerAccessTests
{
    private const string Listed = "10.98.2.2", Joined = "10.98.2.3", Guest = "10.98.2.4", Unknown = "10.98.2.9";

    private readonly ToldLogger<Refusals> _log = new();
    private readonly Refusals _refusals;
    private readonly List<MemberClaim> _claims = [];

    public PeerAccessTests() => _refusals = new Refusals(new ManualTime(), _log);

    [Theory]
    [InlineData(Listed)]
    [InlineData("::ffff:" + Listed)]
    [InlineData(Joined)]
    [InlineData(Guest)]
    public void Check_FromAKnownAddress_IsAllowed(string caller) =>
        Create(mutualTls: false).Check(From(caller)).StatusCode.Should().Be(StatusCode.OK);

    [Theory]
    [InlineData(Unknown, true)]
    [InlineData("10.98.2.8", false)]
    public void Check_FromAnUnknownAddress_IsDeniedAndReportsOnlyAClaimToThatAddress(string claimed, bool isReported)
    {
        MemberClaim claim = new(SoleReplica.Id, $"{claimed}:9090", new LogEnd(new LogIndex(7), new Term(2)));
        DefaultHttpContext call = From(Unknown);
        call.Request.Headers[MemberClaim.Header] = claim.ToString();

        Status status = Create(mutualTls: false).Check(call);

        (status.StatusCode, status.Detail).Should()
            .Be((StatusCode.PermissionDenied, $"{Unknown} is neither listed in load_balancer_quorum.addresses nor a member"));
        _claims.Should().Equal(isReported ? [claim] : []);
        _log.Lines.Single().Should().EndWith(isReported ? "nor a member" : $"run: `galectl cluster add {Unknown}:9090`");
        _refusals.Count(ListenerKind.Peer, RefusalReason.Address).Should().Be(1);
    }

    [Fact]
    public void Check_CertificateNamesAReplica_IsAllowedFromAnyAddress()
    {
        using Certificates certificates = new();
        DefaultHttpContext call = From(Unknown);
        call.Connection.ClientCertificate = certificates.Issue("replica", IPAddress.Parse(Listed)).Certificate;

        Create(mutualTls: true).Check(call).StatusCode.Should().Be(StatusCode.OK);
    }

    [Fact]
    public void Check_WithoutTheCertificateOfAReplica_IsDeniedAlsoFromItsAddress()
    {
        using Certificates certificates = new();
        DefaultHttpContext call = From(Listed);
        Create(mutualTls: true).Check(call).StatusCode.Should().Be(StatusCode.PermissionDenied);
        call.Connection.ClientCertificate = certificates.Issue("node", IPAddress.Parse(Unknown)).Certificate;

        Create(mutualTls: true).Check(call).Detail.Should().StartWith("the replica that the certificate CN=node names is neither");

        _refusals.Count(ListenerKind.Peer, RefusalReason.Certificate).Should().Be(2);
    }

    [Theory]
    [InlineData(true, true, false, null, true)]
    [InlineData(false, true, false, null, false)]
    [InlineData(true, false, false, null, false)]
    [InlineData(true, true, true, null, false)]
    [InlineData(true, true, true, 5UL, false)]
    [InlineData(true, true, true, 6UL, true)]
    public void Check_UnknownCallerWithMachineOnly_NeedsTheKeyAndMoreKnowledge(
        bool isMachineOnly, bool hasKey, bool isMember, ulong? claimedIndex, bool isAllowed)
    {
        using Certificates certificates = new();
        DefaultHttpContext call = From(Unknown);
        call.Connection.ClientCertificate = hasKey ? certificates.Issue("replica", IPAddress.Parse(Unknown)).Certificate : null;
        ReplicaStatus own = Given.Follower with { LastIndex = new(5), LastTerm = new(2) };
        own = own with { Membership = isMember ? new([new Member(own.Self, "10.98.2.1:9090", MemberRole.Voter)]) : Membership.Empty };
        if (claimedIndex is { } index)
            call.Request.Headers[MemberClaim.Header] = new MemberClaim(own.Self, $"{Unknown}:9090", new(new(index), new(2))).ToString();
        ReplicaIdentity identity = new(IPEndPoint.Parse("10.98.2.1:9090"), [], "", "1.0") { IsMachineOnly = isMachineOnly };
        PeerAccess access = new(identity, Given.Status(() => own), () => [], mutualTls: true, _refusals, callers: null, _claims.Add);

        (access.Check(call).StatusCode == StatusCode.OK).Should().Be(isAllowed);
    }

    [Fact]
    public void Check_FromAnUnknownAddressWithoutAClaim_IsDeniedAndReportedAsANewcomer()
    {
        Create(mutualTls: false).Check(From(Unknown)).StatusCode.Should().Be(StatusCode.PermissionDenied);

        _claims.Should().Equal(new MemberClaim(MemberId.None, $"{Unknown}:9090", default));
    }

    private PeerAccess Create(bool mutualTls)
    {
        ReplicaIdentity identity = new(IPEndPoint.Parse("10.98.2.1:9090"), ["10.98.2.1:9090", $"{Listed}:9090"], "10.98.2.1:5555", "1.0");
        Membership members = new([new Member(new MemberId(0x33), $"{Joined}:9090", MemberRole.Voter)]);
        return new PeerAccess(
            identity, Given.Members(() => members), () => [$"{Guest}:9090"], mutualTls, _refusals, callers: null, _claims.Add);
    }

    private static DefaultHttpContext From(string caller) => new() { Connection = { RemoteIpAddress = IPAddress.Parse(caller) } };
}

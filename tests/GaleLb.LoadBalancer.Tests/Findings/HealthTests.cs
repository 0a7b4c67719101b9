using System.Net;
using GaleLb.Consensus;
using GaleLb.Decisions.Serving;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Findings;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Tests.Findings;

/// <summary>The findings about replicas and addresses, and their severities.</summary>
public sealed class HealthTests : IAsyncLifetime
{
    private const string Other = "127.0.0.2:9090";
    private static readonly IPAddress Vip = IPAddress.Parse("192.0.2.1");

    private ApiHarness _api = null!;

    private IEnumerable<string> Codes => _api.Facts.Sources.All.SelectMany(find => find()).Select(finding => finding.Code)
        .Except([FindingCode.ClusterOpen, FindingCode.DataPlaneRemark, FindingCode.StateVersionWaits]);

    public async Task InitializeAsync()
    {
        _api = (await ApiHarness.StartAsync()).WithRoutable(2);
        (await _api.SendAsync("POST", "services", """{"name":"web","port":81,"addresses":["192.0.2.1"]}""")).Being(200);
        _api.PassChecks("web");
        _api.Replica.Apply(new RemoveService("default")).IsOk.Should().BeTrue();
    }

    public Task DisposeAsync() => _api.DisposeAsync().AsTask();

    [Theory]
    [InlineData(true, 0x22, null)]
    [InlineData(false, 0, null)]
    [InlineData(true, 0, null, "replica_unreachable")]
    [InlineData(true, 0x33, null, "replica_unreachable")]
    [InlineData(true, 0x22, "why", "replica_refused")]
    [InlineData(false, 0x22, null, "replica_not_member")]
    public void Sources_AnotherReplica_IsNamedUnlessItWorks(bool isMember, ulong answersAs, string? refusal, params string[] codes)
    {
        if (isMember)
            AddMember();
        if (answersAs != 0)
            _api.Meet(new() { Address = Other, MemberId = answersAs }, refusal);

        Codes.Should().Equal(codes);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false, "settings_differ")]
    public void Sources_FileOfAnotherReplicaDiffers_LeaveTheComparisonWithTheClusterToIt(bool fromTheCluster, params string[] codes)
    {
        AddMember();
        _api.Meet(new() { Address = Other, MemberId = 0x22 });
        _api.Directory.Update(Other, peer => peer with { FromTheCluster = fromTheCluster, Differences = [new("key", "1", "2")] });

        Codes.Should().Equal(codes);
    }

    [Theory]
    [InlineData(true, Handicaps.Witness)]
    [InlineData(false, Handicaps.Behind)]
    [InlineData(true, Handicaps.Behind | Handicaps.Witness, "replica_behind")]
    public void Sources_AVoterThatAnswers_IsNamedWhileItIsBehind(bool answers, Handicaps handicaps, params string[] codes)
    {
        AddMember();
        _api.Meet(new() { Address = Other, MemberId = 0x22 });
        _api.Replica.Progress.Add(new(new MemberId(0x22), default, default, answers, Snapshotting: true) { Handicaps = handicaps });

        Codes.Should().Equal(codes);
    }

    [Theory]
    [InlineData(false, 0x11)]
    [InlineData(true, 0x12)]
    [InlineData(true, 0x11, "history_differs")]
    public void Sources_ARefusedCallerKnowsThisSingleVoter_NameTheOtherHistory(bool isAlone, ulong called, params string[] codes)
    {
        if (!isAlone)
        {
            AddMember();
            _api.Meet(new() { Address = Other, MemberId = 0x22 });
        }

        _api.Parts.Network.UnknownMembers.Add(new(new MemberId(called), "127.0.0.3:9090", default));

        Codes.Should().Equal(codes);
    }

    [Fact]
    public void DataDirectory_EmptiedOrDeleted_IsNamedWithABackupAsTheFirstStep()
    {
        string directory = Directory.CreateTempSubdirectory("galelb-").FullName, identity = Path.Combine(directory, "identity");
        File.WriteAllText(identity, "");
        DiskSpace.Find(directory).Should().NotContain(finding => finding.Code == FindingCode.DiskFailed);

        File.Delete(identity);
        Finding emptied = DiskSpace.Find(directory).Single();
        Directory.Delete(directory);

        DiskSpace.Find(directory).Should().Equal(emptied);
        $"{emptied.Code}: {emptied.Message}".Should().Match($"disk_failed: *{directory} was deleted*galectl backup*restart*");
    }

    [Fact]
    public void Sources_DrainedReplicaStillServes_NameIt()
    {
        _api.Facts.Fitness.Publish(new ServingDecision { IsLastResort = true });

        Codes.Should().Equal("drain_overridden");
    }

    [Fact]
    public void Sources_WithoutAMajority_NameTheQuorum()
    {
        AddMember();
        (_api.Replica.Role, _api.Replica.HasLeaderContact) = (RaftRole.Follower, false);
        _api.Parts.Contact.Set(false, TimeSpan.Zero);
        _api.Time.Advance(TimeSpan.FromSeconds(3));

        Codes.Should().Equal("no_quorum", "replica_unreachable");
    }

    [Fact]
    public void Sources_CertificateWithBothKindsOfWarnings_TellThemApart()
    {
        _api.Certificate = new(DateTimeOffset.MaxValue, IsAccepted: false, ["rejected", "readable"]) { Faults = 1 };

        Codes.Should().Equal("certificate_fault", "file_exposed");
    }

    [Theory]
    [InlineData(true, true, false)]
    [InlineData(false, true, true)]
    [InlineData(null, true, false)]
    [InlineData(null, false, true)]
    public void Address_ThatThisReplicaLacks_IsUnservedUnlessAnotherMayHaveIt(bool? holds, bool forwards, bool isNamed)
    {
        ReplicaFindings own = new("a", Forwards: true, [], 0, []) { Served = Served(false) };
        ReplicaFindings other = FindingCodec.Read(
            new() { Fitness = new() { Findings = FindingCodec.Write(own with { Forwards = forwards, Served = Served(holds) }) } });
        FindingsView view = new([], [own, other], 2);

        UnservedAddresses.Find(_api.State, view, hasLog: true, _ => false).Select(f => f.Subject)
            .Should().Equal(isNamed ? ["192.0.2.1"] : []);
        UnservedAddresses.Find(_api.State with { WithdrawnAddresses = [Vip] }, view, hasLog: true, _ => false).Should().BeEmpty();
        UnservedAddresses.Find(_api.State, view with { MissesRunningReplicas = true }, hasLog: true, _ => false).Should().BeEmpty();
        UnservedAddresses.Find(ClusterState.Empty, view, hasLog: true, _ => false).Should().HaveCount(isNamed ? 1 : 0);
        UnservedAddresses.Find(ClusterState.Empty, view, hasLog: false, _ => false).Should().BeEmpty();
    }

    [Fact]
    public void Address_SeenByAWitness_IsUnservedOnlyIfABalancerSaysThatAddressesMove()
    {
        ReplicaFindings witness = new("a", Forwards: false, [], 0, []), balancer = witness with { Forwards = true, Served = Served(false) };

        UnservedAddresses.Find(_api.State, new([], [witness, balancer], 2), hasLog: true, _ => false).Should().ContainSingle();
        UnservedAddresses.Find(_api.State, new([], [witness], 2), hasLog: true, _ => false).Should().BeEmpty();
    }

    [Theory]
    [InlineData(255, 10_000, true)]
    [InlineData(256, 10_000, false)]
    [InlineData(100, 400, false)]
    [InlineData(31, 80, true)]
    [InlineData(0, 0, false)]
    public void Disk_ByItsFreeAndTotalMegabytes_IsLow(long free, long total, bool isLow) =>
        DiskSpace.Find("/data", free << 20, total << 20).Select(f => f.Message)
            .Should().Equal(isLow ? [$"The disk of /data has only {free} MiB of free space"] : []);

    [Theory]
    [InlineData("web", "node-1", true, false, true)]
    [InlineData("web", "node-2", true, false, false)]
    [InlineData("web", "node-1", false, false, false)]
    [InlineData("", "", false, false, false)]
    [InlineData("", "", null, false, true)]
    [InlineData("", "", null, true, false)]
    public void Outage_OnAPathWithoutClients_IsARisk(string service, string node, bool? holds, bool isDrained, bool staysOutage)
    {
        _api.Replica.Apply(new DrainNode("node-2", Force: true));
        ClientImpact impact = new(
            _api.State with { DrainedMembers = isDrained ? [SoleReplica.Id] : [] }, SoleReplica.Id, forwards: true, Served(holds));
        Finding finding = new(FindingCode.SourceBlocked, "") { Service = service, Node = node };

        impact.Weigh(finding).Severity.Should().Be(staysOutage ? Severity.Outage : Severity.Risk);
        impact.Weigh(finding with { Node = "", IsOfCluster = true }).Severity.Should().Be(Severity.Outage);
        new ClientImpact(_api.State, SoleReplica.Id, forwards: false, served: null).Weigh(finding).Severity.Should().Be(Severity.Risk);
    }

    [Theory]
    [InlineData("192.0.2.1", true)]
    [InlineData("192.0.2.2", false)]
    public async Task Outage_OfOneAddressOfAService_IsARiskUnlessTheReplicaHoldsThatOne(string address, bool staysOutage)
    {
        (await _api.SendAsync("POST", "services", """{"name":"two","port":82,"addresses":["192.0.2.1","192.0.2.2"]}""")).Being(200);
        _api.PassChecks("two");
        ClientImpact impact = new(_api.State, SoleReplica.Id, forwards: true, Served(holds: true));

        impact.Weigh(new(FindingCode.NoRouteToClient, "") { Service = "two", Subject = address }).Severity
            .Should().Be(staysOutage ? Severity.Outage : Severity.Risk);
        impact.Weigh(new(FindingCode.SourceBlocked, "") { Service = "two", Node = "node-1", Subject = address }).Severity
            .Should().Be(Severity.Outage);
    }

    [Fact]
    public async Task Reference_AsCommitted_HasAllKinds()
    {
        string path = Path.Combine(Architecture.Tests.Repository.Root, "docs/reference/findings.md");
        string written = await File.ReadAllTextAsync(path);
        string expected = written[..written.IndexOf("-->", StringComparison.Ordinal)]
            + "-->\n\n| code | severity | meaning |\n|---|---|---|\n"
            + string.Concat(FindingCode.Kinds.Select(kind =>
                $"| `{kind.Code}`{(kind.IsBeyondChecks ? " †" : "")} | {$"{kind.Severity}".ToLowerInvariant()} | {kind.Meaning} |\n"));
        if (!string.IsNullOrEmpty(Environment.GetEnvironmentVariable("GALELB_WRITE_DOCS")))
            await File.WriteAllTextAsync(path, written = expected);

        written.Should().Be(expected, "GALELB_WRITE_DOCS=1 ./build.sh test LoadBalancer --filter HealthTests writes it");
    }

    private static HashSet<IPAddress>? Served(bool? holds) => holds switch
    {
        true => [Vip],
        false => [],
        null => null,
    };

    private void AddMember() =>
        _api.Replica.Membership = new([.. _api.Replica.Membership.Members, new(new MemberId(0x22), Other, MemberRole.Voter)]);
}

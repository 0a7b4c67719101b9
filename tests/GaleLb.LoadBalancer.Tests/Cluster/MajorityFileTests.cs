using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Tests.Cluster;

/// <summary>One of five voters starts with a checks_timeout of 7 s. The log has 5 s, and a single configuration is enforced.</summary>
public sealed class MajorityFileTests : IAsyncDisposable
{
    private readonly NodeSide _side = new(founded: false, checksTimeout: "7s");

    public MajorityFileTests()
    {
        _side.Apply(new Bootstrap(new ClusterId(0xC1), 42, FileWith("5s").Cluster));
        _side.Apply(new RaiseStateVersion(ClusterState.StateVersionFloor));
        for (ulong id = 2; id <= 6; id++)
            _side.AddMember(new MemberId(id), $"127.0.0.{id}:9090", id == 6 ? MemberRole.Observer : MemberRole.Voter);
        _side.Time.Advance(TimeSpan.FromSeconds(1));
    }

    public ValueTask DisposeAsync() => _side.DisposeAsync();

    [Fact]
    public void Start_OneAfterTheOther_IsAcceptedFromTheMajorityOn()
    {
        Meet(2, "7s").Should().Contain("differs from the cluster's");

        Meet(3, "7s").Should().BeNull();

        Meet(2, "7s").Should().BeNull();
        Meet(4, "5s").Should().BeNull("it has the settings of the log");
        Meet(5, "9s").Should().Contain("127.0.0.5:9090 differs from the cluster's");
    }

    [Fact]
    public async Task Start_WithAnObserverAStrangerAndAnotherCluster_IsNoMajority()
    {
        Meet(6, "7s");
        Meet(7, "7s");
        Meet(3, "7s", cluster: 0xC2);

        Meet(2, "7s").Should().NotBeNull();
        (await RecordsAsync()).Should().BeFalse();
    }

    [Fact]
    public async Task Record_MajorityEnds_ItsMembersStayAcceptedAndNothingIsApplied()
    {
        Meet(2, "7s");
        Meet(3, "7s");
        (await RecordsAsync()).Should().BeTrue();
        (await RecordsAsync()).Should().BeFalse();

        Meet(3, "9s").Should().NotBeNull();

        Meet(2, "7s").Should().BeNull();
        _side.State.NodeHealth.ChecksTimeoutMs.Should().Be(5000);
        _side.State.MemberFiles.Values.Should().OnlyContain(file => file.Taken.NodeHealth.ChecksTimeoutMs == 5000, "a reload is due");
    }

    [Fact]
    public async Task Record_AnotherMajorityFollows_AcceptsBoth()
    {
        Meet(2, "7s");
        Meet(3, "7s");
        await RecordsAsync();
        Meet(3, "9s");
        Meet(4, "9s");

        Meet(5, "9s").Should().BeNull();

        (await RecordsAsync()).Should().BeTrue();
        Meet(2, "7s").Should().BeNull();
    }

    [Fact]
    public async Task Record_IntroductionsAreFromBeforeTheirReloads_KeepsTheFilesThatTheyRunWithNow()
    {
        foreach (ulong id in (ulong[])[2, 3, 4])
            Meet(id, "5s");
        foreach (ulong id in (ulong[])[2, 3, 4])
            Reload(id, running: "6s", next: "7s");

        (await RecordsAsync()).Should().BeFalse();

        Meet(2, "6s").Should().BeNull();
    }

    [Fact]
    public void Reload_IsOvertakenByThatOfAnotherMember_KeepsTheFileThatThisRunsWithNow()
    {
        Reload(2, running: "5s", next: "6s");
        Meet(2, "5s");
        var (listed, file) = (_side.Cluster.Files.List(), FileWith("7s").Cluster);
        Reload(2, running: "6s", next: "7s");

        _side.Apply(new ReloadSettings(file, listed, SoleReplica.Id, file, file));

        Meet(2, "6s").Should().BeNull();
    }

    [Fact]
    public void List_IntroductionsAreOld_NamesOnlyAFileThatTheNextBaselineWouldShutOut()
    {
        Meet(2, "7s");
        Meet(3, "7s");

        Reload(2, running: "6s", next: "7s");

        _side.Cluster.Files.List().Where(listed => listed.Digest.Length > 0).Select(listed => listed.Member)
            .Should().BeEquivalentTo([SoleReplica.Id, new MemberId(3)]);
    }

    /// <summary>A member goes on with its former file until the checks of its reload have passed.</summary>
    private void Reload(ulong id, string running, string next)
    {
        var file = FileWith(next).Cluster;
        var all = _side.Replica.Membership.Members.Select(m => new MemberDigest(m.Id, m.Id.Value == id ? FileWith(running).Digest : ""));
        _side.Apply(new ReloadSettings(file, [.. all], new MemberId(id), file, file));
    }

    private static FileSettings FileWith(string checksTimeout) => new(SampleOptions.Of(checksTimeout: checksTimeout));

    private async Task<bool> RecordsAsync()
    {
        LogIndex before = _side.State.AppliedIndex;
        await _side.Cluster.MajorityFile.RunOnceAsync(CancellationToken.None);
        return _side.State.AppliedIndex > before;
    }

    /// <summary>Returns why the other replica is refused.</summary>
    private string? Meet(ulong id, string checksTimeout, ulong cluster = 0xC1)
    {
        Introduction theirs = new(_side.Cluster.PeerHandshake.Own())
        {
            MemberId = id,
            Address = $"127.0.0.{id}:9090",
            ClusterId = cluster,
            ConfigDigest = FileWith(checksTimeout).Digest,
            EnforceSingleConfiguration = true,
        };
        string? refusal = _side.Cluster.PeerHandshake.Check(theirs).Refusal;
        _side.Meet(theirs);
        return refusal;
    }
}

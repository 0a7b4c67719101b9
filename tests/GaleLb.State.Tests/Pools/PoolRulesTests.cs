using GaleLb.Decisions.History;
using GaleLb.State.Backups;
using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Pools;
using GaleLb.State.Settings;
using GaleLb.State.Snapshots;
using static GaleLb.State.Tests.Pools.PoolCluster;

namespace GaleLb.State.Tests.Pools;

public sealed class PoolRulesTests
{
    private readonly PoolCluster _pools = new();

    private ClusterState State => _pools.State;

    [Fact]
    public void Bootstrap_WithPools_HasThemOnceTheVersionAllowsIt()
    {
        ClusterSettings file = State.Baseline;
        Cluster cluster = new();
        cluster.Apply(new CommandEnvelope(new Bootstrap(new ClusterId(1), 42, file.For(1))) { Origin = Bootstrap.PartialOrigin });
        cluster.Apply(new RaiseStateVersion(6));
        cluster.Apply(new Bootstrap(new ClusterId(1), 42, file)).IsOk.Should().BeFalse();
        cluster.Apply(_pools.Plan("prod", "web").Command).IsOk.Should().BeFalse();
        StateSnapshotCodec.Encode(cluster.State)[0].Should().Be(1);

        cluster.Apply(new RaiseStateVersion(file.StateVersionMin));
        cluster.Apply(new Bootstrap(new ClusterId(1), 42, file)).IsOk.Should().BeTrue();

        cluster.State.Pools.Defined.Should().Equal(file.Pools);
        cluster.State.NodeHealth.Should().Be(file.NodeHealth);
    }

    [Fact]
    public void Staging_ChangesThePoolsAtTheSwitch()
    {
        _pools.Cluster.Apply(new StageSettings(State.Baseline with { Pools = [Pool("b", "192.0.2.0/24")] })).IsOk.Should().BeTrue();
        State.Pools.Defined.Select(pool => pool.Name).Should().Equal("a");

        _pools.Cluster.Apply(new SwitchSettings(State.Staged!.Index)).IsOk.Should().BeTrue();

        State.Pools.Defined.Select(pool => pool.Name).Should().Equal("b");
    }

    [Fact]
    public void Settings_WithPoolsThatOverlap_AreRefused()
    {
        CommandAnswer answer = _pools.Define(Pool("a", "198.51.100.1", "192.0.2.0/24"), Pool("b", "203.0.113.1", "192.0.2.77"));

        (answer.Field, answer.Message).Should()
            .Be(("pools.b.addresses", "192.0.2.77 overlaps 192.0.2.0/24 of pool 'a'; expected every address once"));
    }

    [Fact]
    public void Digest_HasPoolsOnlyIfThereAreAny() =>
        SettingsDigest.Differences(State.Baseline with { Pools = [] }, State.Baseline).Should()
            .Equal(new SettingDifference("pools.a.addresses", null, "192.0.2.1-192.0.2.3"));

    [Fact]
    public void AssignedAddress_IsForTheServicesOfItsGroupOnly()
    {
        const string refusal = "192.0.2.1 is assigned to group 'prod', so only its services can have it";
        _pools.Claim("prod", "web");
        ClusterSettings file = State.Baseline with { Services = [Cluster.Service("file", 83, "192.0.2.1")] };

        _pools.Put("prod", Cluster.Service("own", 80, "192.0.2.1")).Items.Should().BeEmpty();
        _pools.Put("test", Cluster.Service("other", 81, "192.0.2.1")).Items.Single().Message.Should().Be(refusal);
        Command[] others =
        [
            new AddService(Cluster.Service("plain", 82, "192.0.2.1")), new ReplaceService(Cluster.Service("web", 82, "192.0.2.1")),
            new ApplySettings(file, [], Prune: false, Overrides.Force), new StageSettings(file),
        ];
        others.Select(command => _pools.Cluster.Apply(command).Message).Should().AllBe(refusal);
        _pools.Put("prod");
        _pools.Cluster.Apply(new SetSourceAddresses(new MemberId(0x11), [Ip("192.0.2.1").ToAddress()])).Message.Should().Be(refusal);
    }

    [Theory]
    [InlineData("group")]
    [InlineData("same group")]
    [InlineData("service")]
    [InlineData("node")]
    [InlineData("pool")]
    public void Plan_OvertakenByAnotherEntry_IsStaleAndChangesNothing(string other)
    {
        _pools.Claim("prod", "old");
        ChangeClaims planned = _pools.Plan("prod", "web").Command;
        _ = other switch
        {
            "group" => _pools.Cluster.Apply(_pools.Plan("test", "web").Command),
            "same group" => _pools.Cluster.Apply(_pools.Plan("prod", "old", "db=192.0.2.3").Command),
            "service" => _pools.Cluster.Apply(new AddService(Cluster.Service("plain", 80, "192.0.2.2"))),
            "node" => _pools.Cluster.Register("node-1", "192.0.2.2"),
            _ => _pools.Define(),
        };
        ClusterState before = State;

        _pools.Cluster.Apply(planned).Outcome.Should().Be(CommandOutcome.PreconditionFailed);

        State.Pools.Should().BeSameAs(before.Pools);
        State.Events.Should().BeSameAs(before.Events);
    }

    [Fact]
    public void Release_OfAnotherGroupsAddress_IsRefused()
    {
        _pools.Claim("prod", "web");

        _pools.Cluster.Apply(new ChangeClaims("test", LogIndex.Zero, 0, [Ip("192.0.2.1")], [])).Outcome.Should().Be(CommandOutcome.Invalid);
    }

    [Fact]
    public void Group_KeepsItsTagThroughClaimsAndReleasesThemWhenItIsRemoved()
    {
        _pools.Put("prod", Cluster.Service("own", 80));
        ClusterState before = State;
        _pools.Claim("prod", "web");
        _pools.Claim("test", "web");
        State.Groups["prod"].LastChange.Should().Be(before.Groups["prod"].LastChange);
        _pools.Put("prod");
        State.Groups["prod"].AddressesChange.Should().Be(before.AppliedIndex.Next());

        _pools.Cluster.Apply(new RemoveGroup("prod", Force: false)).IsOk.Should().BeTrue();

        State.Events.Where(e => e.Subject == "192.0.2.1").Select(e => (e.Kind, e.Cause)).Should().Equal(
            (EventKind.PoolAddressAssigned, "web of group prod, pool a"), (EventKind.PoolAddressReleased, "web of group prod, pool a"));
        StateDifference.Between(before, State).Settings.Should()
            .Equal(new FieldDifference("assigned.192.0.2.2", null, "web of group test"));
    }

    [Fact]
    public void Snapshot_HasAssignmentsAndFreedAddressesAndOneEncoding()
    {
        _pools.Claim("prod", "web", "db");
        _pools.Claim("prod", "db");
        byte[] snapshot = StateSnapshotCodec.Encode(State with { Events = [] });

        _pools.Cluster.Machine.Restore(State.AppliedIndex, snapshot);

        _pools.Claim("prod", "new", "db", "web").Should().Equal("192.0.2.3", "192.0.2.2", "192.0.2.1");
        int rejected = 0;
        for (int at = 0; at < snapshot.Length; at++)
        {
            byte[] damaged = [.. snapshot];
            damaged[at] ^= 1;
            try
            {
                StateSnapshotCodec.Encode(StateSnapshotCodec.Decode(damaged)).Should().Equal(damaged);
            }
            catch (Exception error) when (error is InvalidDataException or UnsupportedStateVersionException)
            {
                rejected++;
            }
        }

        rejected.Should().BePositive();
    }

    [Fact]
    public void Restore_BringsPoolsAndAssignmentsWhichOnlyPruningOrAFileWithTheirNameChanges()
    {
        _pools.Claim("prod", "web");
        _pools.Put("prod", Cluster.Service("own", 80, "192.0.2.1"));
        PoolCluster next = new();
        next.Define(Pool("b", "192.0.2.1"));
        next.From = ["b"];
        next.Claim("test", "x");

        CommandAnswer answer = next.Cluster.Apply(RestoreState.Of(Backup.Decode(new Backup(State, 0).Encode()).State, force: true));

        answer.Message.Should().EndWith("in the replicas' files: pools.b");
        next.State.Pools.Assigned.Values.Should().Equal(State.Pools.Assigned.Values);
        next.Define(Pool("b", "192.0.2.1")).Message.Should().Contain("overlaps");
        next.Define(Pool("b", "198.51.100.1")).IsOk.Should().BeTrue();
        SettingsInEffect.Of(next.State).Pools.Select(pool => pool.Name).Should().Equal("a", "b");
        next.Cluster.Apply(new ApplySettings(next.State.Baseline, [], Prune: true, Overrides.None));
        next.State.Pools.Defined.Select(pool => pool.Name).Should().Equal("b");
        next.Claim("prod", "web").Should().Equal("192.0.2.1");
    }

    [Theory]
    [InlineData("", "a key has 1 to 512 printable ASCII characters")]
    [InlineData("a\n", "a key has 1 to 512 printable ASCII characters")]
    [InlineData("web", "'web' already has an address")]
    public void Assign_WrongKey_IsRefused(string key, string message)
    {
        _pools.Claim("prod", "web");

        Assign("prod", new KeyAddress(key, Ip("192.0.2.2"))).Message.Should().Be(message);
    }

    [Fact]
    public void Assign_NothingToANewGroup_DoesNotCreateIt()
    {
        Assign("prod").Message.Should().Be("nothing to change");

        State.Groups.Should().BeEmpty();
    }

    [Fact]
    public void Assign_ToANewGroup_ReportsItsCreationOnce()
    {
        _pools.Claim("prod", "web");
        _pools.Claim("prod", "web", "db");

        State.Events.Should().ContainSingle(e => e.Subject == "group prod");
    }

    [Fact]
    public void Assign_WhenNoFurtherGroupFits_ServesOnlyThoseThatExist()
    {
        while (State.Groups.Count < GroupRecord.GroupsMax)
            _pools.Put($"g{State.Groups.Count}").IsOk.Should().BeTrue();

        Assign("further", new KeyAddress("web", Ip("192.0.2.1"))).Message.Should().Be("at most 512 groups are possible");
        _pools.Claim("g0", "web").Should().Equal("192.0.2.1");
    }

    [Theory]
    [InlineData(1, "g0")]
    [InlineData(4, "further")]
    public void Assign_BeyondTheLimitOfAGroupOrOfAll_IsRefused(int fullGroups, string group)
    {
        _pools.Define(Pool("a", "10.0.0.0/16"));
        foreach (IpKey[] part in State.Pools.Defined[0].Ranges[0].Addresses().Chunk(PoolState.AssignedToGroupMax).Take(fullGroups))
            Assign($"g{State.Groups.Count}", [.. part.Select((address, i) => new KeyAddress($"k{i}", address))]).IsOk.Should().BeTrue();

        Assign(group, new KeyAddress("web", Ip("10.0.255.1"))).Message.Should().Be("the limit of assigned addresses is reached");
        _pools.Plan(group, [.. State.Pools.Of(group).Select(held => held.Key), "web"]).Results[^1].Refusal
            .Should().Be("a group can have at most 2048 addresses, and all groups together 8192");
        _pools.Plan("g0", [.. State.Pools.Of("g0").Skip(1).Select(held => held.Key), "k0=10.0.255.1"]).Results[^1].Refusal
            .Should().BeNull("a move needs no further address");
    }

    [Fact]
    public void Check_WrongPools_NamesTheKey()
    {
        AddressPool pool = Pool("a", "192.0.2.1");

        FieldOf(pool with { Name = "a.b_c-1" }).Should().BeNull();
        foreach (string name in new[] { "", "-a", "a b", new('a', 64) })
            FieldOf(pool with { Name = name }).Should().Be($"pools.{name}.name");
        FieldOf(pool, Pool("a", "192.0.2.2")).Should().Be("pools.a.name");
        FieldOf(Pool("a")).Should().Be("pools.a.addresses");
        FieldOf(Pool("a", [.. Enumerable.Range(1, 65).Select(i => $"192.0.2.{i}")])).Should().Be("pools.a.addresses");
        FieldOf([.. Enumerable.Range(1, 65).Select(i => Pool($"p{i}", $"192.0.2.{i}"))]).Should().Be("pools");

        static string? FieldOf(params AddressPool[] pools) => AddressPool.Check(pools)?.Field;
    }

    [Fact]
    public void Equals_PoolWithAnotherNameOrRange_IsFalse() =>
        new[] { null, Pool("b", "192.0.2.1"), Pool("a", "192.0.2.2") }.Where(Pool("a", "192.0.2.1").Equals).Should().BeEmpty();

    private CommandAnswer Assign(string group, params KeyAddress[] addresses) => _pools.Cluster.Apply(
        new ChangeClaims(group, State.Groups.GetValueOrDefault(group)?.AddressesChange ?? LogIndex.Zero, 0, [], [.. addresses]));
}

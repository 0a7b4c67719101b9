using System.Collections.Immutable;
using System.IO.Pipes;
using System.Net;
using GaleLb.LoadBalancer.Nodes.Discovery;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using static GaleLb.LoadBalancer.Tests.Support.SourceRounds;

namespace GaleLb.LoadBalancer.Tests.Nodes.Discovery;

/// <summary>Follows names of a name server on loopback, and files.</summary>
public sealed class SourceFollowerTests : IDisposable
{
    private const string Name = "db.example";

    private readonly DnsDouble _dns = new();
    private readonly string _file = Path.GetTempFileName();

    public void Dispose()
    {
        _dns.Dispose();
        File.Delete(_file);
    }

    [Theory]
    [InlineData(DnsFault.None)]
    [InlineData(DnsFault.Cut)]
    public async Task Round_NameWithAddresses_DefinesANodeForEach(DnsFault fault)
    {
        _dns.Set(Name, "10.98.2.11", "10.98.2.12", "fd00::11");
        _dns.Fault = fault;
        await using NodeSide side = await FollowAsync(Dns(Name));

        side.State.Nodes.Values.Select(n => n.Definition).Should().Equal(
            Node("db-10.98.2.11", 0), Node("db-10.98.2.12", 0), Node("db-fd00--11", 0));
    }

    [Fact]
    public async Task Round_ServiceRecords_GiveTheirPortsAndWeights()
    {
        _dns.SetServices("_pg._tcp.example", (1, 10, 5432, "a.example"), (1, 5, 5433, "a.example"), (2, 10, 5432, "b.example"));
        _dns.Set("a.example", "10.98.2.11");
        await using NodeSide side = await FollowAsync(Dns("_pg._tcp.example"));

        side.State.Nodes.Values.Select(n => n.Definition).Should().Equal(
            Node("db-10.98.2.11_5432", 5432), Node("db-10.98.2.11_5433", 5433) with { Weight = 50 });
    }

    [Theory]
    [InlineData(DnsFault.Error)]
    [InlineData(DnsFault.Garbage)]
    [InlineData(DnsFault.CutWithoutTcp)]
    public async Task Round_ServerFailsThenAnswersNothing_KeepsTheNodes(DnsFault fault)
    {
        _dns.Set(Name, "10.98.2.11");
        await using NodeSide side = await FollowAsync(Dns(Name));
        ImmutableSortedDictionary<string, NodeRecord> before = side.State.Nodes;

        _dns.Fault = fault;
        await side.ReadSourceAsync();
        side.Sources.Findings.Texts().Should().ContainSingle().Which.Should().StartWith($"nodes db: db.example (A): {_dns.Address} ");
        _dns.Fault = DnsFault.None;
        _dns.Set(Name);
        await side.ReadSourceAsync();

        side.Sources.Findings.Texts().Should().Equal("nodes db: db.example has no address");
        side.State.Nodes.Should().BeSameAs(before);
    }

    /// <summary>Open connections stay with the old node. It is there until the new one works, and goes when they are over.</summary>
    [Fact]
    public async Task Round_NameMovesToAnotherAddress_MovesNewConnectionsThenRemovesTheOldNode()
    {
        _dns.Set(Name, "10.98.2.11");
        await using NodeSide side = await FollowAsync(Dns(Name));
        side.Route("db-10.98.2.11");

        _dns.Set(Name, "10.98.2.12");
        await side.ReadSourceAsync();
        side.Node("db-10.98.2.11").InRing.Should().BeTrue("nobody has checked the other one");
        side.Route("db-10.98.2.12");
        await side.ReadSourceAsync();
        side.Node("db-10.98.2.11").EffectiveWeight.Should().Be(0);
        await side.ReadSourceAsync();
        await side.ReadSourceAsync();
        side.State.Nodes.Should().HaveCount(2, "the kernel still sends new connections to the old node");
        side.Tables.Release();
        side.Tables.Reconcile();
        await side.ReadSourceAsync();
        await side.ReadSourceAsync();

        side.State.Nodes.Keys.Should().Equal("db-10.98.2.12");
    }

    [Fact]
    public async Task Round_AddressThatNoNodeMayHave_IsLeftOutWithOneMessage()
    {
        _dns.Set(Name, "10.98.2.11", "10.99.0.1", "127.0.0.1");
        await using NodeSide side = await FollowAsync(Dns(Name), side => side.Access.Allowed = [IPNetwork.Parse("10.98.0.0/16")]);

        side.State.Nodes.Keys.Should().Equal("db-10.98.2.11");
        side.Sources.Findings.Texts().Should().ContainSingle().Which.Should().Be(
            "nodes db: 10.99.0.1 is in none of the allowed networks (10.98.0.0/16); [security] allowed_nodes names them");
    }

    [Fact]
    public async Task Round_MoreAddressesThanPossible_ChangesNothing()
    {
        _dns.Set(Name, [.. Enumerable.Range(0, NodeSource.NodesMax + 1).Select(i => $"10.98.{i / 250}.{i % 250}")]);
        _dns.Fault = DnsFault.Cut;
        await using NodeSide side = await FollowAsync(Dns(Name));

        side.State.Nodes.Should().BeEmpty();
        side.Sources.Findings.Texts().Should().Equal("nodes db: db.example has 257 addresses; at most 256 are possible");
    }

    [Fact]
    public async Task Round_AnswerThatTheClusterRefuses_IsRepeatedLater()
    {
        _dns.Set(Name, "10.98.2.11");
        await using NodeSide side = await FollowAsync(Dns(Name), side =>
            side.Replica.Apply(new DefineNode(Node("mine", 0) with { Address = IPAddress.Parse("10.98.2.11") })).IsOk.Should().BeTrue());
        LogIndex index = side.Store.AppliedIndex;

        await side.ReadSourceAsync();

        side.Sources.Findings.Texts().Should().ContainSingle().Which
            .Should().StartWith("nodes db: nodes 'mine' and 'db-10.98.2.11' would both serve 'default'");
        side.Store.AppliedIndex.Should().Be(index, "each attempt is an entry of the log");
    }

    [Fact]
    public async Task Round_File_IsReadOnceItNoLongerChanges()
    {
        await File.WriteAllTextAsync(
            _file, "# written by a test\n10.98.2.11:5432\n[fd00::11]:5432 7\n\n10.98.2.12 # the port of the service\n");
        await using NodeSide side = await FollowAsync($"file = '{_file}'");
        side.State.Nodes.Should().BeEmpty();
        await side.ReadSourceAsync();
        NodeDefinition?[] expected =
            [Node("db-10.98.2.11_5432", 5432), Node("db-10.98.2.12", 0), Node("db-fd00--11_5432", 5432) with { Weight = 7 }];
        side.State.Nodes.Values.Select(n => n.Definition).Should().Equal(expected);

        await File.WriteAllTextAsync(_file, "10.98.2.11:5432\nten\n");
        await side.ReadSourceAsync();
        await side.ReadSourceAsync();

        side.Sources.Findings.Texts().Should().ContainSingle()
            .Which.Should().StartWith($"nodes db: {_file}:2: expected an address such as ");
        side.State.Nodes.Values.Select(n => n.Definition).Should().Equal(expected);
    }

    [Fact]
    public async Task Round_BesideASourceThatWaits_IsNotDelayed()
    {
        using DnsDouble silent = new() { Fault = DnsFault.Silent };
        using CancellationTokenSource stop = new();
        _dns.Set(Name, "10.98.2.11");
        await using NodeSide side = await FollowAsync(
            $"{Dns(Name)}\n[[nodes]]\nname = 'slow'\ndns = 'slow.example'\nname_servers = ['{silent.Address}']",
            side => side.Sources.RunOnceAsync(stop.Token).AsTask().IsCompleted.Should().BeTrue());
        await side.ReadSourceAsync();

        _dns.Set(Name, "10.98.2.11", "10.98.2.12");
        await side.ReadSourceAsync();

        side.State.Nodes.Should().HaveCount(2);
        side.Sources.RoundOf("slow").IsCompleted.Should().BeFalse();
        await stop.CancelAsync();
    }

    [Theory]
    [InlineData(true, "is not a regular file")]
    [InlineData(false, "has more than 65536 bytes")]
    public async Task Round_LinkToSomethingElseThanASmallFile_SaysSo(bool isPipe, string problem)
    {
        await File.WriteAllTextAsync(_file, new string('#', 65537));
        using AnonymousPipeServerStream pipe = new(PipeDirection.Out);
        FileSystemInfo link = File.CreateSymbolicLink(_file + ".link", isPipe ? $"/proc/self/fd/{pipe.GetClientHandleAsString()}" : _file);
        await using NodeSide side = await FollowAsync($"file = '{link.FullName}'");
        link.Delete();

        side.Sources.Findings.Texts().Should().Equal($"nodes db: {link.FullName} {problem}");
    }

    [Theory]
    [InlineData("10.98.2.11 5 backup", ":1: expected an address")]
    [InlineData("10.98.2.11 -5", ":1: expected an address")]
    [InlineData("10.98.2.11 1001", ":1: expected an address")]
    [InlineData("010.98.2.11", ":1: expected an address")]
    [InlineData("# nothing", " has no address")]
    public async Task Round_FileWithoutAUsableLine_DefinesNothing(string content, string problem)
    {
        await File.WriteAllTextAsync(_file, content);
        await using NodeSide side = await FollowAsync($"file = '{_file}'");

        await side.ReadSourceAsync();

        side.Sources.Findings.Texts().Should().ContainSingle().Which.Should().StartWith($"nodes db: {_file}{problem}");
        side.State.Nodes.Should().BeEmpty();
    }

    [Fact]
    public async Task Round_ServiceRecordsWithoutWeights_GiveTheWeightOfTheSource()
    {
        _dns.SetServices("_pg._tcp.example", (1, 0, 5432, "a.example"));
        _dns.Set("a.example", "10.98.2.11");

        await using NodeSide side = await FollowAsync(Dns("_pg._tcp.example"));

        side.Node("db-10.98.2.11_5432").Weight.Should().Be(100);
    }

    [Fact]
    public async Task Round_NodeWithAnOperatorsWeightLeaves_DrainsItButNoNodeWithASimilarName()
    {
        _dns.Set(Name, "10.98.2.11", "10.98.2.12");
        await using NodeSide side = await FollowAsync(Dns(Name));
        side.Apply(new DefineNode(Node("db-10.98.2.13", 0) with { Name = "dbadmin" }));
        side.Apply(new SetNodeWeight("db-10.98.2.11", 50, Force: false));
        side.Route("db-10.98.2.12");

        _dns.Set(Name, "10.98.2.12");
        await side.ReadSourceAsync();
        await side.ReadSourceAsync();

        side.State.Nodes.Values.Where(n => n.EffectiveWeight > 0).Select(n => n.Name).Should().Equal("db-10.98.2.12", "dbadmin");
        side.Sources.Findings.Texts().Should().BeEmpty();
    }

    [Theory]
    [InlineData(0, null, 30, 30)]
    [InlineData(0, "one family fails", 30, 5)]
    [InlineData(0, "one family fails", 2, 2)]
    [InlineData(60_000, null, 30, 15)]
    [InlineData(60_000, null, 10, 10)]
    public async Task Answer_WithAProblemOrWithoutAHeldAddress_IsReadAgainEarlier(int holdMs, string? problem, int valid, int next)
    {
        _dns.Set(Name, "10.98.2.11");
        await using NodeSide side = await FollowAsync(Dns(Name));
        FollowedSource followed = new("", side.State.Baseline.Sources[0] with { HoldMs = holdMs }, null!);
        SourceAnswer answer = new([Node("db-10.98.2.12", 0)], TimeSpan.FromSeconds(valid)) { Problem = problem };

        followed.Take(answer, _ => null, side.State, TimeSpan.Zero);

        followed.NextAt.Should().Be(TimeSpan.FromSeconds(next));
    }

    [Theory]
    [InlineData("", Name, true)]
    [InlineData("team", "/etc/gale-lb/nodes", true)]
    [InlineData("team", Name, false)]
    public void Limits_OfASource_ForbidLocalNodesOnlyInTheDnsOfAGroup(string group, string origin, bool allowsLocal)
    {
        NodeSource source = new("db", origin, [], 0, 100, []) { UsesMachineServers = origin == Name };

        new FollowedSource(group, source, null!).Limits.AllowsLocal.Should().Be(allowsLocal);
    }

    [Theory]
    [InlineData(CommandOutcome.Conflict, "refused", 0)]
    [InlineData(CommandOutcome.PreconditionFailed, null, 1)]
    public void Definition_ThatIsRefused_WaitsAMinuteUnlessItWasOnlyOutdated(CommandOutcome outcome, string? problem, int atOnce)
    {
        FollowedSource followed = new("", new NodeSource("db", Name, [], 0, 100, []), null!);
        DefineNode define = new(Node("db-10.98.2.11", 0));
        followed.Take(new SourceAnswer([define.Definition], TimeSpan.Zero), _ => null, ClusterState.Empty, TimeSpan.Zero);

        followed.Record(define, new CommandAnswer(LogIndex.Zero, outcome, "refused", "", []), TimeSpan.Zero);

        followed.Problem.Should().Be(problem);
        followed.Decide(ClusterState.Empty, TimeSpan.Zero).Should().HaveCount(atOnce);
        followed.Decide(ClusterState.Empty, TimeSpan.FromMinutes(1)).Should().ContainSingle();
        followed.Record(define, new CommandAnswer(LogIndex.Zero, CommandOutcome.Ok, "", "", []), TimeSpan.Zero);
        followed.Problem.Should().BeNull();
    }

    [Fact]
    public async Task Round_ProposalIsLost_LeavesTheRestToTheNextRound()
    {
        _dns.Set(Name, "10.98.2.11", "10.98.2.12");
        int proposals = 0;
        await using NodeSide side = await FollowAsync(Dns(Name), side => side.Replica.Delays = _ => proposals++ == 0);
        side.State.Nodes.Should().BeEmpty();

        await side.ReadSourceAsync(afterSeconds: 1);

        side.State.Nodes.Should().HaveCount(2);
        _dns.Questions.Should().Be(2, "the answers for both families are still valid");
    }

    [Fact]
    public async Task Round_ShortNameWithoutAddress_PointsToHost()
    {
        await using NodeSide side = await FollowAsync(Dns("db1"));

        side.Sources.Findings.Texts().Should().ContainMatch("*db1 has no address; *host = \"db1\" does");
    }

    private string Dns(string name) => $"dns = '{name}'\nname_servers = ['{_dns.Address}']";

    /// <summary>The address is in the name.</summary>
    private static NodeDefinition Node(string name, ushort port) =>
        new(
            name,
            IPAddress.TryParse(name.Split('_')[0].Replace("db-", "", StringComparison.Ordinal).Replace('-', ':'), out IPAddress? address)
                ? address
                : IPAddress.None, port, 100, []);
}

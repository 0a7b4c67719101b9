using System.Net;
using GaleLb.LoadBalancer.Nodes.Discovery;
using GaleLb.LoadBalancer.Tests.Support;
using static GaleLb.LoadBalancer.Tests.Support.SourceRounds;

namespace GaleLb.LoadBalancer.Tests.Nodes.Discovery;

/// <summary>Reads names from two name servers on loopback that behave as real ones do.</summary>
public sealed class DnsReaderTests : IDisposable
{
    private const string Name = "db.example", Services = "_pg._tcp.example";

    private readonly DnsDouble _first = new(), _second = new();

    public void Dispose()
    {
        _first.Dispose();
        _second.Dispose();
    }

    [Fact]
    public async Task Round_FirstServerWorks_NeverAsksTheSecond()
    {
        _first.Set(Name, "10.98.2.11");
        _second.Set(Name, "10.98.2.99", "fd00::99");
        await using NodeSide side = await FollowAsync(Both(Name));
        for (int i = 0; i < 10; i++)
            await side.ReadSourceAsync();

        side.State.Nodes.Keys.Should().Equal("db-10.98.2.11");
        _second.Questions.Should().Be(0);
    }

    [Theory]
    [InlineData(DnsFault.Error)]
    [InlineData(DnsFault.Garbage)]
    [InlineData(DnsFault.CutWithoutTcp)]
    [InlineData(DnsFault.OtherQuestion)]
    [InlineData(DnsFault.OtherType)]
    [InlineData(DnsFault.OtherClass)]
    [InlineData(DnsFault.Referral)]
    public async Task Round_FirstServerFails_AsksTheSecondUntilItIsBack(DnsFault fault)
    {
        _first.Set(Name, "10.98.2.11");
        _first.Fault = fault;
        _second.Set(Name, "10.98.2.12");
        await using NodeSide side = await FollowAsync(Both(Name));
        side.State.Nodes.Keys.Should().Equal("db-10.98.2.12");
        side.Sources.Findings.Texts().Should().BeEmpty();

        _first.Fault = DnsFault.None;
        await side.ReadSourceAsync();

        side.State.Nodes.Keys.Should().Contain("db-10.98.2.11");
    }

    [Fact]
    public async Task Round_NoServerAnswers_NamesThem()
    {
        _first.Fault = _second.Fault = DnsFault.Silent;
        await using NodeSide side = await FollowAsync(Both(Name), side => side.Environment.DnsTimeout = TimeSpan.FromMilliseconds(10));

        side.Sources.Findings.Texts()
            .Should().Equal($"nodes db: {Name} (A): {_first.Address} does not answer, {_second.Address} does not answer");
    }

    [Fact]
    public async Task Round_FamilyThatIsAlwaysRefused_IsNoProblem()
    {
        _first.Set(Name, "10.98.2.11");
        _first.Refused = [$"AAAA {Name}"];
        await using NodeSide side = await FollowAsync(First(Name));

        side.State.Nodes.Keys.Should().Equal("db-10.98.2.11");
        side.Sources.Findings.Texts().Should().BeEmpty();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Round_OneFamilyFails_KeepsItsNodesAndFollowsTheOther(bool isNewLeader)
    {
        _first.Set(Name, "10.98.2.11", "fd00::11");
        await using NodeSide side = await FollowAsync(First(Name));
        if (isNewLeader)
            await LeadAgainAsync(side);

        _first.Set(Name, "10.98.2.12");
        _first.Refused = [$"AAAA {Name}"];
        side.Route("db-fd00--11");
        await side.ReadSourceAsync();
        await side.ReadSourceAsync();

        side.Weighted().Should().Equal("db-10.98.2.12", "db-fd00--11");
        side.Sources.Findings.Texts().Should().Equal($"nodes db: {Name} (AAAA): {_first.Address} refuses the query");
    }

    [Theory]
    [InlineData("ipv4", "db-10.98.2.11")]
    [InlineData("ipv6", "db-fd00--11")]
    public async Task Round_WithAFamily_AsksOnlyForThat(string family, string node)
    {
        _first.Set(Name, "10.98.2.11", "fd00::11");
        await using NodeSide side = await FollowAsync($"{First(Name)}\nfamily = '{family}'");

        side.State.Nodes.Keys.Should().Equal(node);
        _first.Questions.Should().Be(1);
    }

    [Fact]
    public async Task Round_TargetsThatFailOrAreUnknown_LoseNoOther()
    {
        _first.SetServices(Services, (1, 1, 80, "a.example"), (1, 1, 80, "b.example"), (1, 1, 80, "unknown.example"));
        _first.Set("a.example", "10.98.2.11");
        _first.Set("b.example", "10.98.2.12");
        await using NodeSide side = await FollowAsync(First(Services));
        side.Sources.Findings.Texts().Should().Equal("nodes db: unknown.example has no address");
        side.Route("db-10.98.2.12_80");

        _first.Set("a.example", "10.98.2.13");
        _first.Refused = ["A b.example", "AAAA b.example", "A unknown.example"];
        await side.ReadSourceAsync();

        side.Weighted().Should().Equal("db-10.98.2.12_80", "db-10.98.2.13_80");
        side.Sources.Findings.Texts().Should().Equal($"nodes db: b.example (A): {_first.Address} refuses the query");
    }

    [Theory]
    [InlineData(DnsFault.CutSilently)]
    [InlineData(DnsFault.NoTcp)]
    public async Task Round_LongAnswer_DefinesAllNodes(DnsFault fault)
    {
        _first.Set(Name, [.. Enumerable.Range(11, 80).Select(i => $"10.98.2.{i}")]);
        _first.Fault = fault;
        await using NodeSide side = await FollowAsync(First(Name));

        side.State.Nodes.Should().HaveCount(80);
        side.Sources.Findings.Texts().Should().BeEmpty();
    }

    [Fact]
    public async Task Round_RecordsOfOtherNames_CountOnlyThroughAnAlias()
    {
        _first.SetAlias(Name, "Real.example", ("real.example", "10.98.2.11"), ("other.example", "10.98.2.66"));
        await using NodeSide side = await FollowAsync(First(Name));

        side.State.Nodes.Keys.Should().Equal("db-10.98.2.11");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Round_WithHold_KeepsAnAddressUntilAnswersHaveLackedItThatLong(bool isNewLeader)
    {
        _first.Set(Name, "10.98.2.11", "10.98.2.12");
        await using NodeSide side = await FollowAsync($"{First(Name)}\nhold = '1m'");
        side.Route("db-10.98.2.12");
        if (isNewLeader)
            await LeadAgainAsync(side);

        foreach (bool isIn in (bool[])[false, false, true, false, false])
        {
            _first.Set(Name, isIn ? ["10.98.2.11", "10.98.2.12"] : ["10.98.2.12"]);
            await side.ReadSourceAsync();
        }
        _first.Fault = DnsFault.Error;
        await side.ReadSourceAsync(600);
        side.Weighted().Should().Equal("db-10.98.2.11", "db-10.98.2.12");

        _first.Fault = DnsFault.None;
        await side.ReadSourceAsync();
        side.Weighted().Should().Equal("db-10.98.2.12");
    }

    [Fact]
    public async Task Round_WithoutNameServers_ReadsThoseOfTheMachine()
    {
        await using NodeSide side = await FollowAsync($"dns = '{Name}'");

        side.Sources.Findings.Texts().Should().Equal($"nodes db: {side.Sources.ResolverFile}: No such file or directory");
    }

    [Fact]
    public async Task MachineNameServers_FileAsSystemsWriteIt_GivesTheServersInOrder()
    {
        string file = Path.GetTempFileName();
        try
        {
            MachineNameServers machine = new(file, new ManualTime());
            await File.WriteAllTextAsync(file, "search example\n#nameserver 192.0.2.9\n");
            await machine.Invoking(m => m.ReadAsync(default)).Should().ThrowAsync<SourceException>().WithMessage("*has no name server*");

            await File.WriteAllTextAsync(file, "nameserver 192.0.2.2 # one\nnameserver x\nnameserver\tfe80::1%2\nnameserver 0.0.0.0");
            (await machine.ReadAsync(default)).Should().Equal(
                IPEndPoint.Parse("192.0.2.2:53"), IPEndPoint.Parse("[fe80::1%2]:53"), IPEndPoint.Parse("127.0.0.1:53"));
        }
        finally
        {
            File.Delete(file);
        }
    }

    [Fact]
    public async Task Round_TargetHasOnlyTheOtherFamily_IsNoProblem()
    {
        _first.SetServices(Services, (1, 1, 80, "a.example"), (1, 1, 80, "b.example"));
        _first.Set("a.example", "10.98.2.11");
        _first.Set("b.example", "fd00::12");

        await using NodeSide side = await FollowAsync($"{First(Services)}\nfamily = 'ipv4'");

        side.State.Nodes.Keys.Should().Equal("db-10.98.2.11_80");
        side.Sources.Findings.Texts().Should().BeEmpty();
    }

    [Fact]
    public async Task Round_TargetFailsForANewLeader_KeepsOnlyNodesWithItsPort()
    {
        _first.SetServices(Services, (1, 1, 80, "a.example"), (1, 1, 81, "b.example"));
        _first.Set("a.example", "10.98.2.11");
        _first.Set("b.example", "10.98.2.12");
        await using NodeSide side = await FollowAsync(First(Services));
        side.Route("db-10.98.2.12_81");
        await LeadAgainAsync(side);

        _first.Set("a.example", "10.98.2.13");
        _first.Refused = ["A b.example"];
        await side.ReadSourceAsync();

        side.Weighted().Should().Equal("db-10.98.2.12_81", "db-10.98.2.13_80");
    }

    /// <summary>The replica forgets all that it knows of its sources.</summary>
    private static async Task LeadAgainAsync(NodeSide side)
    {
        side.Replica.Role = Consensus.RaftRole.Follower;
        await side.Sources.RunOnceAsync(CancellationToken.None);
        side.Sources.Problems.Should().BeEmpty();
        side.Replica.Role = Consensus.RaftRole.Leader;
    }

    private string First(string name) => $"dns = '{name}'\nname_servers = ['{_first.Address}']";

    private string Both(string name) => $"dns = '{name}'\nname_servers = ['{_first.Address}', '{_second.Address}']";
}

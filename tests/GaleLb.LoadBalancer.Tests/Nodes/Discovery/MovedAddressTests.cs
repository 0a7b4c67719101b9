using GaleLb.LoadBalancer.Tests.Support;

namespace GaleLb.LoadBalancer.Tests.Nodes.Discovery;

/// <summary>Moves addresses between the sources "db" and "spare".</summary>
public sealed class MovedAddressTests : IDisposable
{
    private readonly DnsDouble _dns = new();

    public void Dispose() => _dns.Dispose();

    [Fact]
    public async Task Round_NamesSwapTheirAddresses_SwapsTheNodes()
    {
        await using NodeSide side = await StartAsync();

        await MoveAsync(side, ["10.98.2.12"], ["10.98.2.11"]);

        side.State.Nodes.Keys.Should().Equal("db-10.98.2.12", "spare-10.98.2.11");
        side.Sources.Findings.Texts().Should().BeEmpty();
    }

    [Theory]
    [InlineData("10.98.2.12", "", "0s")]
    [InlineData("10.98.2.12", "10.98.2.12", "0s")]
    [InlineData("10.98.2.12", "10.98.2.13", "600s")]
    [InlineData("10.98.2.11 10.98.2.12", "10.98.2.13", "0s")]
    [InlineData("10.98.2.12 10.98.2.14", "10.98.2.13", "0s")]
    public async Task Round_AddressIsKeptOrNotNeeded_KeepsTheNodeAndNamesIt(string db, string spare, string hold)
    {
        await using NodeSide side = await StartAsync(hold);

        await MoveAsync(side, db.Split(' '), spare.Split(' ', StringSplitOptions.RemoveEmptyEntries));

        side.Weighted().Should().Contain("db-10.98.2.11").And.Contain("spare-10.98.2.12");
        side.Sources.Findings.Texts()
            .Should().ContainMatch("nodes db: 10.98.2.12 still belongs to node 'spare-10.98.2.12' *remove that source*");
    }

    private async Task<NodeSide> StartAsync(string hold = "0s")
    {
        string servers = $"name_servers = ['{_dns.Address}']";
        NodeSide side = await SourceRounds.FollowAsync(
            $"dns = 'db.example'\n{servers}\n[[nodes]]\nname = 'spare'\ndns = 'spare.example'\nhold = '{hold}'\n{servers}");
        await side.Sources.RoundOf("spare");
        await MoveAsync(side, ["10.98.2.11"], ["10.98.2.12"]);
        side.Route("db-10.98.2.11");
        side.Route("spare-10.98.2.12");
        return side;
    }

    private async Task MoveAsync(NodeSide side, string[] db, string[] spare)
    {
        _dns.Set("db.example", db);
        _dns.Set("spare.example", spare);
        for (int round = 0; round < 4; round++)
        {
            await side.ReadSourceAsync(afterSeconds: round == 0 ? 30 : 1);
            await side.Sources.RoundOf("spare");
        }
    }
}

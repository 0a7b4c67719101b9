namespace GaleLb.Cli.Tests;

public sealed class PoolsCommandTests
{
    private const string Public = """
        "name":"public","addresses":["203.0.113.10-203.0.113.50","2001:db8::/64"],"warning":"203.0.113.11 is a gateway",
        "families":[{"family":"ipv4","size":41,"assigned":2,"free":38},
        {"family":"ipv6","size":1.8446744073709552E+19,"assigned":0,"free":1.8446744073709552E+19}]
        """;

    private const string All = $$"""{"pools":[{"name":"old","families":[{"family":"ipv4","assigned":1}]},{{{Public}}}]}""";

    [Fact]
    public async Task Pools_ShowsEachFamilyAndTheWarnings()
    {
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync()).Answer("GET /api/v1/pools", All);

        (await GalectlRun.OfAsync("--api", replica.Url, "pools")).Lines.Should().Equal(
            "POOL FAMILY SIZE ASSIGNED FREE ADDRESSES",
            "old ipv4 0 1 0 (removed)",
            "public ipv4 41 2 38 203.0.113.10-203.0.113.50",
            "public ipv6 1.8e19 0 1.8e19 2001:db8::/64",
            "public: 203.0.113.11 is a gateway");
        (await GalectlRun.OfAsync("--api", replica.Url, "pools", "-o", "json")).Output.Should().Contain("\"free\": 38");
    }

    [Fact]
    public async Task Pools_WithAName_ShowsItsAssignments()
    {
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync()).Answer("GET /api/v1/pools/public?consistency=local", $$"""
            {{{Public}},"assignments":[{"address":"203.0.113.10","group":"prod","key":"default/web","services":["a","b"]},
            {"address":"203.0.113.12","group":"test","key":"default/db","services":[]}]}
            """);

        (await GalectlRun.OfAsync("--api", replica.Url, "pools", "public", "--local")).Lines.TakeLast(3).Should().Equal(
            "ADDRESS GROUP KEY SERVICES", "203.0.113.10 prod default/web a, b", "203.0.113.12 test default/db -");
        (await GalectlRun.OfAsync("--api", replica.Url, "pools", "..")).ExitCode.Should().Be(2);
    }

    [Fact]
    public async Task Pools_ReservedAndChanged_SaysBoth()
    {
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync()).Answer("GET /api/v1/pools/p", """
            {"name":"p","auto_assign":false,"namespaces":["a","b"],"families":[{"family":"ipv4","assigned":1,"outside":1}],
            "assignments":[{"address":"203.0.113.10","group":"prod","key":"a/web","outside":true}]}
            """);

        (await GalectlRun.OfAsync("--api", replica.Url, "pools", "p")).Lines.Should().ContainInOrder(
            "p: only for Services that name it or one of its addresses",
            "p: only for Services in a, b",
            "p: 1 assigned address is outside the pool; see docs/operations/pools.md#change-a-range",
            "203.0.113.10 (outside) prod a/web -");
    }

    [Fact]
    public async Task Completion_OfTheName_AsksTheCluster()
    {
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync()).Answer("GET /api/v1/pools?consistency=local", All);
        string line = $"--api {replica.Url} pools pu";

        (await GalectlRun.OfAsync($"[suggest:{line.Length}]", line)).Lines.Should().Contain("public").And.NotContain("old");
    }
}

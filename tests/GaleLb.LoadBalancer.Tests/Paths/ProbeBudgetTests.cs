using GaleLb.Configuration.Options;
using static GaleLb.DataPlane.Probes.ProbeAnswer;
using static GaleLb.LoadBalancer.Tests.Paths.WatchedPaths;

namespace GaleLb.LoadBalancer.Tests.Paths;

public sealed class ProbeBudgetTests
{
    [Theory]
    [InlineData(false, true, 31)]
    [InlineData(true, true, 1)]
    [InlineData(false, false, 10)]
    public async Task Node_InFiveMinutes_GetsFewProbesFromASourceAddress(bool hasClients, bool answers, int most)
    {
        await using WatchedPaths paths = new(nodes: 1, failover: AddressFailover.Arp)
        {
            Clients = _ => hasClients ? Succeeding : default,
            Answers = _ => answers ? Accepted : Silent,
        };
        await paths.RunAsync(70);
        paths.Sent.Clear();

        await paths.RunAsync(300);

        paths.Sent.Count(probe => probe.Source is not null).Should().BeInRange(Math.Max(1, most - 1), most);
        paths.Sent.Any(probe => probe.Source is null).Should().Be(!answers);
    }

    [Fact]
    public async Task Clients_ThatKeepFailingWhereProbesPass_AtMostDoubleTheProbes()
    {
        await using WatchedPaths paths = new(nodes: 1);
        await paths.RunAsync(4);
        paths.Sent.Clear();

        paths.Clients = _ => Repeating;
        await paths.RunAsync(60);

        paths.Sent.Should().HaveCount(12);
    }

    [Fact]
    public async Task Service_WithoutProbes_GetsNoneAndEndsItsBypasses()
    {
        await using WatchedPaths paths = new(change: web => web with { Probes = false }, failover: AddressFailover.Arp);
        paths.Clients = _ => Repeating;
        paths.ChangeFirst(node => node with { Bypassed = ["web"] });

        await paths.RunAsync();

        paths.Sent.Should().BeEmpty();
        paths.Verdicts.Should().Equal("Works n1");
        paths.Fitness.IsImpaired.Should().BeFalse();
    }

    [Fact]
    public async Task Path_ThatLosesPacketsOfEachSizeInTurn_HasNoSmallMtu()
    {
        await using WatchedPaths paths = new(nodes: 1) { Answers = _ => Silent };
        await paths.RunAsync();

        paths.Answers = probe => probe.PaddedForMss >= 1460 ? Silent : Accepted;

        (await paths.RunAsync(8)).Should().NotContain("mtu_too_small n1");
        (await paths.RunAsync()).Should().Contain("mtu_too_small n1");
    }

    /// <summary>As ufw limit does, the node rejects the sixth SYN of an address within 30 s, and counts rejected ones too.</summary>
    [Fact]
    public async Task Node_WithOneLimitForSixServices_IsNotLockedByProbesAndGetsOutOfALock()
    {
        await using WatchedPaths paths = new(nodes: 1, failover: AddressFailover.Arp, services: 6);
        List<TimeSpan> syns = [];
        int Recent() => syns.Count(at => paths.Now - at < TimeSpan.FromSeconds(30));
        paths.Answers = probe =>
        {
            bool isRejected = probe.Source is not null && Recent() >= 5;
            syns.AddRange(Enumerable.Repeat(paths.Now, probe.Source is null ? 0 : isRejected ? 2 : 1));
            return isRejected ? Silent : Accepted;
        };
        (await paths.RunAsync(120)).Should().BeEmpty();
        syns.Should().HaveCount(12);

        syns.AddRange(Enumerable.Repeat(paths.Now, 6));
        (await paths.RunAsync(600)).Should().NotBeEmpty();

        (await paths.RunAsync(120)).Should().BeEmpty("SYNs came at {0}", string.Join(' ', syns.Select(at => (int)at.TotalSeconds)));
        Recent().Should().Be(3);
    }
}

using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Slips;

/// <summary>Three replicas with moving service and source addresses. Each case adds a <see cref="Site"/>.</summary>
public class SlipFixture : ClusterFixture
{
    private const int SitesMax = 45;
    private int _sites;
    private Exception? _failure;

    /// <summary>Commands for site.sh that change files and networks before the replicas start.</summary>
    protected virtual string Layout => "";

    protected override string[] Settings => ["GALE_FAILOVER=arp", "GALE_MOVING_SOURCES=true"];

    protected override ClusterShape Shape => ClusterShape.Plain with
    {
        Nodes = [],
        HasPriority = true,
        HasSessions = true,
        Prepare = cluster => new Site(cluster, 0, "layout", "").RunAsync($"prepare; {Layout}"),
    };

    public override async Task InitializeAsync()
    {
        await base.InitializeAsync();
        if (RootFactAttribute.CanRun)
        {
            // site.sh gives it to each gale-node.
            await Cluster.Key.TokenFileAsync("node");
        }
    }

    /// <summary>Runs a test once all nodes of a new site get connections.</summary>
    public async Task WithSiteAsync(string name, string options, Func<Site, Task> test)
    {
        var number = Interlocked.Increment(ref _sites);
        number.Should().BeLessThanOrEqualTo(SitesMax, "a cluster has addresses for so many sites");
        var site = new Site(Cluster, number, name, options);
        await site.UpAsync();
        try
        {
            await site.WaitForAllNodesAsync();
            await test(site);
        }
        catch (Exception error)
        {
            _failure = error;
            throw new InvalidOperationException(
                $"{error.Message}\n{await site.RunAsync("show 2>&1 || true")}Kept in .build/e2e/failed/{GetType().Name}", error);
        }
        finally
        {
            await site.RunAsync("down");
        }
    }

    public override async Task DisposeAsync()
    {
        // Writing a bundle earlier would slow down the cases that still run.
        if (_failure is not null)
        {
            await FailureBundle.WriteAsync(Cluster, GetType().Name, _failure);
        }

        await base.DisposeAsync();
    }
}

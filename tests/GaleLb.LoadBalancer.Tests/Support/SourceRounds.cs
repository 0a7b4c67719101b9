using GaleLb.State.Commands;

namespace GaleLb.LoadBalancer.Tests.Support;

/// <summary>Runs the rounds of a source with the name "db".</summary>
internal static class SourceRounds
{
    /// <summary>Starts a cluster whose file has this source, and reads it once.</summary>
    /// <param name="source">The keys of its section, which other sections can follow.</param>
    public static async Task<NodeSide> FollowAsync(string source, Action<NodeSide>? prepare = null)
    {
        NodeSide side = new(founded: false, services: $"[[nodes]]\nname = 'db'\n{source}\n");
        side.Environment.DnsTimeout = TimeSpan.FromMinutes(2);
        side.Sources.ResolverFile = "/nonexistent/resolv.conf";
        await side.RunAsync(0.3);
        side.State.Baseline.Sources.Should().NotBeEmpty();
        prepare?.Invoke(side);
        await side.ReadSourceAsync();
        return side;
    }

    /// <summary>Lets the records of a <see cref="DnsDouble"/> expire, unless another time is given, and runs a round.</summary>
    public static async Task ReadSourceAsync(this NodeSide side, double afterSeconds = 30)
    {
        side.Time.Advance(TimeSpan.FromSeconds(afterSeconds));
        await side.Sources.RunOnceAsync(CancellationToken.None);
        await side.Sources.RoundOf("db");
    }

    public static void Route(this NodeSide side, string node) =>
        side.Replica.Apply(new NodeRoutable(node, side.Node(node).LastChange)).IsOk.Should().BeTrue();

    /// <summary>The names of the nodes that have a weight.</summary>
    public static IEnumerable<string> Weighted(this NodeSide side) => side.State.Nodes.Values.Where(n => n.Weight > 0).Select(n => n.Name);
}

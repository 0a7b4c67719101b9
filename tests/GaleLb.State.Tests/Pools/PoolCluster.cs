using System.Collections.Immutable;
using System.Net;
using GaleLb.Decisions.Pools;
using GaleLb.State.Commands;
using GaleLb.State.Nodes;
using GaleLb.State.Pools;
using GaleLb.State.Services;
using GaleLb.State.Settings;

namespace GaleLb.State.Tests.Pools;

/// <summary>A cluster with the pool "a" of 192.0.2.1 to 192.0.2.3, whose groups claim addresses as a replica would for them.</summary>
internal sealed class PoolCluster
{
    public PoolCluster() => Define(Pool("a", "192.0.2.1-192.0.2.3")).IsOk.Should().BeTrue();

    public Cluster Cluster { get; } = Cluster.Bootstrapped();

    public ClusterState State => Cluster.State;

    public string[] From { get; set; } = ["a"];

    public Dictionary<IpKey, string> Machines { get; } = [];

    public static IpKey Ip(string text) => IpKey.Of(IPAddress.Parse(text));

    public static AddressPool Pool(string name, params string[] ranges) => new(name, [.. ranges.Select(AddressRange.Parse)]);

    /// <summary>Reads "key", with one of "=ADDRESS" for exactly that one, "~ADDRESS" for a preferred one, "@POOL", and "/6".</summary>
    public static AddressClaim Read(string text) => new(text.Split('=', '~', '@', '/')[0], text.EndsWith("/6", StringComparison.Ordinal))
    {
        Address = text.Split('=') is [_, var named] ? Ip(named) : null,
        Preferred = text.Split('~') is [_, var preferred] ? Ip(preferred) : null,
        Pool = text.Split('@') is [_, var pool] ? pool : null,
    };

    public CommandAnswer Define(params AddressPool[] pools) =>
        Cluster.Apply(new ApplySettings(State.Baseline with { Pools = [.. pools] }, [], Prune: false, Overrides.None));

    public (ChangeClaims Command, ImmutableArray<ClaimResult> Results) Plan(string group, params string[] claims) =>
        ClaimPlanner.Plan(State, new AddressUsers(State, Machines), group, From, [.. claims.Select(Read)]);

    /// <summary>Returns the address of each claim, its refusal, or both.</summary>
    public string[] Claim(string group, params string[] claims)
    {
        (ChangeClaims command, ImmutableArray<ClaimResult> results) = Plan(group, claims);
        Cluster.Apply(command).Should().Match<CommandAnswer>(answer => answer.IsOk);
        State.Pools.Of(group).Should().Equal(results.Select(result => result.Assignment).OfType<PoolAssignment>().OrderBy(a => a.Address));
        Plan(group, claims).Command.IsEmpty.Should().BeTrue("a repeated request changes nothing");
        return [.. results.Select(result => $"{result.Assignment?.Address.ToAddress()} {result.Refusal}".Trim())];
    }

    public CommandAnswer Put(string group, params ServiceDefinition[] services) => Cluster.Apply(
        ChangeGroup.To(
            new ClusterSettings(new NodeHealthSettings(), [.. services]), new HashSet<string>(), State, group, 0, Overrides.Force));
}

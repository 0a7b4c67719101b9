using System.Globalization;
using GaleLb.LoadBalancer.Rest.Requests;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.State.Blocks;
using GaleLb.State.Nodes;
using GaleLb.State.Pools;
using GaleLb.State.Settings;

namespace GaleLb.LoadBalancer.Rest.Server;

/// <summary>The one group that a token may change, and the limits in the token's line.</summary>
internal sealed record GroupScope(string Name)
{
    public const string RoleSyntax = "group:NAME [pools:A,B] [nodes:NETWORK,NETWORK] [allow:local]", Syntax = $"{RoleSyntax} TOKEN";

    private const string Role = "group:", PoolsOption = "pools:", NodesOption = "nodes:", LocalOption = "allow:local";

    /// <summary>The only pools whose addresses the group may claim and use; null for no limit.</summary>
    public IReadOnlyList<string>? Pools { get; private init; }

    /// <summary>Where the nodes and name servers of the group may be.</summary>
    public TargetLimits Targets { get; private init; } = TargetLimits.Default;

    /// <summary>Reads the words of a line; returns null if they are not those of a group's token.</summary>
    /// <exception cref="StartException">The token is missing, or an option has a wrong value. The message has no token.</exception>
    public static GroupScope? Read(string[] words, string where)
    {
        if (!words[0].StartsWith(Role, StringComparison.Ordinal))
            return null;
        // Otherwise, a line that lacks its token would make the words before it one that everybody can guess.
        if (words.Length == 1 || IsOption(words[^1]))
            throw new StartException($"{where}: a role without a token; expected the token at the end of the line");
        GroupScope? scope = new(words[0][Role.Length..]);
        if (GroupRecord.CheckName(scope.Name) is { } wrong)
            throw new StartException($"{where}: {wrong}");
        string[] options = words[1..^1];
        if (!options.All(option => option.Contains(':', StringComparison.Ordinal)))
            return null;
        foreach (string option in options)
            scope = scope?.With(option, where);
        return scope;
    }

    private static bool IsOption(string word)
    {
        bool isNodesOption = word.StartsWith(NodesOption, StringComparison.Ordinal) && word.Contains('/', StringComparison.Ordinal);
        return word is LocalOption || word.StartsWith(PoolsOption, StringComparison.Ordinal) || isNodesOption;
    }

    private static string[] ReadPools(string list, string where)
    {
        string[] pools = list.Split(',');
        return pools.Select(AddressPool.CheckName).OfType<string>().FirstOrDefault() is { } wrong
            ? throw new StartException($"{where}: {wrong}") : pools;
    }

    private static ClientPrefix? ReadNetwork(string text) =>
        text.Split('/') is [var first, var bits] && RequestValues.ReadAddress(first) is { } address
        && byte.TryParse(bits, NumberStyles.None, CultureInfo.InvariantCulture, out byte length)
            ? new ClientPrefix(address, length) : null;

    /// <summary>Returns null for an unknown or repeated option.</summary>
    private GroupScope? With(string option, string where)
    {
        if (option == LocalOption && !Targets.AllowsLocal)
            return this with { Targets = Targets with { AllowsLocal = true } };
        if (option.StartsWith(PoolsOption, StringComparison.Ordinal) && Pools is null)
            return this with { Pools = ReadPools(option[PoolsOption.Length..], where) };
        if (!option.StartsWith(NodesOption, StringComparison.Ordinal) || !Targets.Networks.IsEmpty)
            return null;
        ClientPrefix?[] networks = [.. option[NodesOption.Length..].Split(',').Select(ReadNetwork)];
        TargetLimits limits = Targets with { Networks = [.. networks.OfType<ClientPrefix>()] };
        string? wrong = networks.Contains(null) ? "networks such as 10.0.0.0/24,fd00::/64 expected" : limits.Check();
        return wrong is null ? this with { Targets = limits } : throw new StartException($"{where}: {NodesOption} {wrong}");
    }
}

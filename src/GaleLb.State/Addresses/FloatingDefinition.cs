using System.Collections.Immutable;
using System.Net;
using GaleLb.State.Keys;
using GaleLb.State.Nodes;
using GaleLb.State.Services;
using GaleLb.State.Settings;

namespace GaleLb.State.Addresses;

/// <summary>Addresses that move together to a replica whose own server works. <see cref="FloatingKeys"/> describes the keys.</summary>
public sealed record FloatingDefinition(string Name, ImmutableArray<IPAddress> Addresses) : INamedSection
{
    public const int SectionsMax = 64, PreferMax = 16;

    /// <summary>Of all sections together.</summary>
    public const int AddressesMax = 1024;

    /// <summary>An election can interrupt a lease. For so long, the address is fenced, but stays with its server.</summary>
    public static readonly TimeSpan Grace = TimeSpan.FromSeconds(1);

    public ImmutableArray<IPAddress> Prefer { get; init; } = [];

    public bool Failback { get; init; } = true;

    /// <summary>Without a port, it only has the times of the other checks.</summary>
    public ServiceCheck? HealthCheck { get; init; }

    public string Unit { get; init; } = "";

    public string Process { get; init; } = "";

    public bool StaysIfAllFail { get; init; }

    public long StartTimeMs { get; init; }

    /// <summary>Whether the replicas' own files name programs. The log never does.</summary>
    public bool HasPrograms { get; init; }

    public long ProgramTimeoutMs { get; init; } = 30_000;

    /// <summary>Whether the addresses stay until on_release has ended, also if they leave because the checks fail.</summary>
    public bool WaitsAfterFailure { get; init; } = true;

    /// <summary>The first state version that can store this section.</summary>
    public uint StateVersionMin => Math.Max(StateVersions.FloatingAddresses, FloatingKeys.All.StateVersionMinOf(this));

    public ServiceCheck CheckInForce => HealthCheck ?? ServiceCheck.Default;

    public bool StartsWithAddress => StartTimeMs > 0;

    /// <summary>Whether it needs what only root can see or do.</summary>
    public bool NeedsRunner => HasPrograms || Unit.Length > 0 || Process.Length > 0;

    /// <summary>Returns the invalid key and the reason; null if the sections are valid together.</summary>
    public static (string Field, string Message)? Check(ImmutableArray<FloatingDefinition> all) =>
        FindFault(all) is { } wrong ? ($"floating.{all[wrong.Section].Name}.{wrong.Field}", wrong.Message) : null;

    /// <inheritdoc cref="Check"/>
    public static (int Section, string Field, string Message)? FindFault(ImmutableArray<FloatingDefinition> all)
    {
        if (all.Length > SectionsMax)
            return (SectionsMax, "name", $"at most {SectionsMax} sections expected, not {all.Length}");
        HashSet<string> names = new(StringComparer.Ordinal);
        Dictionary<IPAddress, string> owners = [];
        foreach ((int index, FloatingDefinition one) in all.Index())
        {
            if (one.FindFault() is { } wrong)
                return (index, wrong.Field, wrong.Message);
            if (!names.Add(one.Name))
                return (index, "name", "another section has this name; expected every name once");
            if (one.Addresses.FirstOrDefault(address => !owners.TryAdd(address, one.Name)) is { } twice)
                return (index, "addresses", $"{twice} is already an address of '{owners[twice]}'; expected every address once");
            if (owners.Count > AddressesMax)
                return (index, "addresses", $"at most {AddressesMax} floating addresses in total expected");
        }

        return null;
    }

    public bool Equals(FloatingDefinition? other) => FloatingKeys.All.AreSame(this, other);

    public override int GetHashCode() => HashCode.Combine(Addresses.Length, Name.Length);

    private (string Field, string Message)? FindFault()
    {
        if (NameRules.CheckFloating(Name) is { } name)
            return ("name", name);
        if (Addresses.IsEmpty)
            return ("addresses", "at least one address expected");
        if (Addresses.Select(NodeDescription.CheckAddress).FirstOrDefault(fault => fault is not null) is { } address)
            return ("addresses", address);
        if (Prefer.Length > PreferMax)
            return ("prefer", $"at most {PreferMax} replicas expected");
        return FloatingKeys.All.FindFault(this) ?? FindFaultOfCheck(CheckInForce);
    }

    private static (string Field, string Message)? FindFaultOfCheck(ServiceCheck check)
    {
        if (check.Check() is { } wrong)
            return ($"check.{wrong.Field}", wrong.Message);
        if (check.HasFallback)
            return ("check", "fallback_port and refusal_grace are for nodes; expected a higher fall in their place");
        ServiceCheck times = new() { IntervalMs = check.IntervalMs, TimeoutMs = check.TimeoutMs, Rise = check.Rise, Fall = check.Fall };
        return check.Port == 0 && check != times ? ("check.port", "is missing; expected the port of the server") : null;
    }
}

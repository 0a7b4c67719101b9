using System.Collections.Immutable;
using System.Net;
using GaleLb.State.Forwarding;
using GaleLb.State.Services;

namespace GaleLb.State.Nodes;

/// <summary>
/// A node that sends no heartbeats: an operator defines it, and the replicas check its services. The fields mean the same as in a
/// <see cref="NodeDescription"/>.
/// </summary>
public sealed record NodeDefinition(string Name, IPAddress Address, ushort Port, ushort Weight, ImmutableArray<string> Services)
{
    /// <summary>As in <see cref="NodeDescription"/>.</summary>
    public uint MaxConnections { get; init; }

    /// <summary>The group that owns the node; empty for none. Rules set it. Commands and equality leave it out.</summary>
    public string Group { get; init; } = "";

    /// <summary>Returns the invalid field and the reason; null if the node can be defined.</summary>
    public (string Field, string Message)? Check() =>
        NameRules.CheckNode(Name) is { } name ? ("name", name) : Describe(instance: 0).Check();

    /// <summary>Whether the node names a service, or names none.</summary>
    public bool Offers(string service) => Services.IsEmpty || Services.BinarySearch(service, StringComparer.Ordinal) >= 0;

    /// <param name="instance">Changes whenever the checks have to start again.</param>
    public NodeDescription Describe(ulong instance) => new(instance, Address, Port, Weight, Services) { MaxConnections = MaxConnections };

    /// <summary>Returns why a limit of connections has no effect; null if it has one, or if there is none.</summary>
    public string? FindLimitObstacle(IEnumerable<ServiceDefinition> services) =>
        MaxConnections > 0 && !Services.IsEmpty
        && services.Where(service => service.Includes(this)).Select(service => service.Forwarding).Distinct()
            .ToArray() is { Length: > 0 } modes
            && !modes.Contains(ForwardingMode.L4)
            ? "has no effect, because no service of the node has forwarding \"l4\", and replicas see the end of no other "
            + "connections" : null;

    /// <summary>Compares by value.</summary>
    public bool Equals(NodeDefinition? other) =>
        other is not null && Name == other.Name && Address.Equals(other.Address) && Port == other.Port && Weight == other.Weight
        && MaxConnections == other.MaxConnections
        && Services.AsSpan().SequenceEqual(other.Services.AsSpan());

    public override int GetHashCode() => HashCode.Combine(Name, Address, Port);
}

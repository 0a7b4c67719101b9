using System.Collections.Immutable;
using System.Net;
using GaleLb.State.Forwarding;
using GaleLb.State.Keys;
using GaleLb.State.Services;

namespace GaleLb.State.Nodes;

/// <summary>
/// A node that sends no heartbeats: an operator defines it, and the replicas check its services. The fields mean the same as in a
/// <see cref="NodeDescription"/>.
/// </summary>
public sealed record NodeDefinition(string Name, IPAddress Address, ushort Port, ushort Weight, ImmutableArray<string> Services)
    : NodeParameters(Port, Weight, Services)
{
    /// <summary>The group that owns the node; empty for none. Rules set it. Commands and equality leave it out.</summary>
    public string Group { get; init; } = "";

    /// <summary>The address in the other IP version; null for none.</summary>
    public IPAddress? SecondAddress { get; init; }

    public IEnumerable<IPAddress> Addresses => SecondAddress is null ? [Address] : [Address, SecondAddress];

    /// <summary>Returns the invalid field and the reason; null if the node can be defined.</summary>
    public (string Field, string Message)? Check() =>
        NameRules.CheckNode(Name) is { } name
            ? ("name", name)
            : Describe(instance: 0).Check() ?? SecondReport.Check(Address, SecondAddress);

    /// <param name="instance">Changes whenever the checks have to start again.</param>
    public NodeDescription Describe(ulong instance) => CopyTo(new NodeDescription(instance, Address, Port, Weight, Services));

    /// <summary>Returns why a limit of connections has no effect; null if it has one, or if there is none.</summary>
    public string? FindLimitObstacle(IEnumerable<ServiceDefinition> services)
    {
        if (MaxConnections == 0 || Services.IsEmpty)
            return null;
        HashSet<ForwardingMode> modes = [.. services.Where(service => service.Includes(this)).Select(service => service.Forwarding)];
        return modes.Count > 0 && !modes.Contains(ForwardingMode.L4)
            ? "has no effect, because no service of the node has forwarding \"l4\", and replicas see the end of no other connections"
            : null;
    }

    /// <summary>The first state version that can store this definition.</summary>
    public uint StateVersionMin => Math.Max(
        StateVersions.DefinedNodes, Math.Max(NodeKeys.Defined.StateVersionMinOf(this), NodeKeys.Parameters.StateVersionMinOf(this)));

    /// <summary>Compares by value.</summary>
    public bool Equals(NodeDefinition? other) => NodeKeys.Defined.AreSame(this, other) && NodeKeys.Parameters.AreSame(this, other);

    public override int GetHashCode() => HashCode.Combine(Name, Address, Port);
}

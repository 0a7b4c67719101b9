using System.Collections.Immutable;
using System.Net;

namespace GaleLb.State.Nodes;

/// <summary>The address of a node in the other IP version, with the results of the checks there.</summary>
/// <param name="NotServing">The services that fail there, as <see cref="NodeDescription.Canonical"/> lists them.</param>
public sealed record SecondReport(IPAddress Address, ImmutableArray<string> NotServing)
{
    /// <summary>The name of the address in requests and heartbeats.</summary>
    public const string Field = "second_address";

    /// <summary>Returns the field and why a node cannot have a second address; null if it can, or if there is none.</summary>
    public static (string Field, string Message)? Check(IPAddress first, IPAddress? second)
    {
        if (second is null)
            return null;
        if (NodeDescription.CheckAddress(second) is { } wrong)
            return (Field, wrong);
        return first.AddressFamily == second.AddressFamily
            ? (Field, $"{second} has the same IP version as {first}; expected an address of the other version")
            : null;
    }

    public bool Equals(SecondReport? other) => Address.Equals(other?.Address) && NotServing.SequenceEqual(other.NotServing);

    public override int GetHashCode() => Address.GetHashCode();
}

using System.Collections.Immutable;

namespace GaleLb.Decisions.Leases;

/// <summary>How well a replica would serve a floating address. The values are part of the protocol between replicas.</summary>
public enum Suitability : byte
{
    /// <summary>Its checks have no result yet. It keeps the address if it has it.</summary>
    Unknown = 0,

    /// <summary>It must not have the address.</summary>
    Refuses = 1,

    /// <summary>It takes no address, and keeps one only while no other replica takes it.</summary>
    Yields = 2,

    /// <summary>Its checks fail, but the address is to stay up.</summary>
    LastResort = 3,

    /// <summary>
    /// It takes a free address, but none from a working holder. Its last check has failed, but not fall of them; or fewer than rise have
    /// passed since its start; or its server needs the address, and has failed with it.
    /// </summary>
    Retries = 4,
    Passes = 5,
}

/// <summary>What a replica says about one section of floating addresses.</summary>
/// <param name="Position">Its place in <c>FloatingDefinition.Prefer</c>; the length of that list if it has none.</param>
/// <param name="Detail">Why it does not pass, for people; empty if its last check has passed. Lease requests leave it out.</param>
public readonly record struct FloatingOffer(Suitability Suitability, int Position, string Detail = "")
{
    /// <summary>Offers are listed by the names of their sections.</summary>
    public static readonly ImmutableSortedDictionary<string, FloatingOffer> None =
        ImmutableSortedDictionary.Create<string, FloatingOffer>(StringComparer.Ordinal);

    /// <summary>Whether its checks pass, but have not yet done so rise times. Only an offer with its detail can tell.</summary>
    public bool IsRising => Suitability == Suitability.Retries && Detail.Length == 0;
}

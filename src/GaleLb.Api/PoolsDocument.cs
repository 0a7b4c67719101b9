using System.Text.Json.Serialization;

namespace GaleLb.Api;

public sealed record PoolsDocument : AnswerDocument
{
    public IReadOnlyList<PoolDocument> Pools { get; set; } = [];
}

/// <summary>Addresses that groups can claim. A pool that was removed is listed as long as addresses of it are assigned.</summary>
[MayLack(nameof(AppliedIndex), nameof(TableDigest), nameof(AgeMs))]
public sealed record PoolDocument : AnswerDocument
{
    public string Name { get; set; } = "";

    /// <summary>Its addresses, ranges and prefixes. Empty if it was removed.</summary>
    public IReadOnlyList<string> Addresses { get; set; } = [];

    /// <summary>False if only claims that name the pool or one of its addresses get a new address.</summary>
    public bool AutoAssign { get; set; } = true;

    /// <summary>The only namespaces whose claims get a new address. Empty for all.</summary>
    public IReadOnlyList<string> Namespaces { get; set; } = [];

    /// <summary>One item for each family of which it has addresses.</summary>
    public IReadOnlyList<PoolFamilyDocument> Families { get; set; } = [];

    /// <summary>Names the machines that have addresses of it.</summary>
    public string? Warning { get; set; }

    /// <summary>The number of assignments that match the filters, also those outside of offset and limit.</summary>
    public int Total { get; set; }

    /// <summary>In the order of the addresses. Absent in the list of all pools.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<AssignmentDocument>? Assignments { get; set; }
}

/// <summary>The use of the IPv4 or IPv6 addresses of a pool. Numbers beyond 2^53 are rounded.</summary>
public sealed record PoolFamilyDocument
{
    [OneOf("ipv4", "ipv6")]
    public string Family { get; set; } = "";
    public double Size { get; set; }

    /// <summary>Includes addresses that were assigned from the pool and are in no pool now.</summary>
    public int Assigned { get; set; }

    /// <summary>The assigned addresses that are in no pool now.</summary>
    public int Outside { get; set; }

    /// <summary>The addresses that no group, service or machine has.</summary>
    public double Free { get; set; }
}

/// <summary>The addresses that are assigned to a group.</summary>
public sealed record AssignmentsDocument : AnswerDocument
{
    public IReadOnlyList<AssignmentDocument> Addresses { get; set; } = [];

    /// <summary>The log index of their last change; 0 for none.</summary>
    public ulong Index { get; set; }
}

/// <summary>An address that a group has for one of its keys.</summary>
public sealed record AssignmentDocument
{
    public string Address { get; set; } = "";

    [OneOf("ipv4", "ipv6")]
    public string Family { get; set; } = "";

    /// <summary>The pool that has the address, or else the one that it was assigned from.</summary>
    public string Pool { get; set; } = "";
    public string Group { get; set; } = "";
    public string Key { get; set; } = "";

    /// <summary>The services at the address.</summary>
    public IReadOnlyList<string> Services { get; set; } = [];

    /// <summary>Whether the address is in no pool now, because its pool was changed or removed.</summary>
    public bool Outside { get; set; }
}

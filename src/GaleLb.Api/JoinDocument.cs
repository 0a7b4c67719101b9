namespace GaleLb.Api;

/// <summary>What a machine needs to become a replica.</summary>
public sealed record JoinDocument
{
    /// <summary>The address that the new replica has in the cluster, as IP:PORT.</summary>
    public string Address { get; set; } = "";

    /// <summary>The address of the member whose place it takes; null if the cluster grows.</summary>
    public string? Replaces { get; set; }

    /// <summary>The source address of that member, which the new replica can take over; null if there is none.</summary>
    public string? FormerSourceAddress { get; set; }

    /// <summary>Whether the cluster has one member, and adds this machine only together with a further one.</summary>
    public bool AwaitsAnother { get; set; }

    /// <summary>Whether the replica that answers has clients on another interface than its private one.</summary>
    public bool SeparatePublicInterface { get; set; }

    /// <summary>The keys of lb.toml that all replicas should share, by their full names, with their values in TOML.</summary>
    public IReadOnlyDictionary<string, string> Settings { get; set; } = new Dictionary<string, string>();

    /// <summary>The file of the cluster key; null in a dry run.</summary>
    public string? Key { get; set; }

    /// <summary>The files of secrets_directory by their names, in base64; empty in a dry run.</summary>
    public IReadOnlyDictionary<string, string> Secrets { get; set; } = new Dictionary<string, string>();
}

/// <param name="Ip">The address of the machine on the private network.</param>
/// <param name="SourceAddress">The NAT source address that it will use; null for a witness.</param>
/// <param name="Replace">The IP or id of a dead member whose place it takes. One at the same IP is always replaced.</param>
public sealed record JoinRequest(string? Ip, string? SourceAddress, string? Replace);

/// <summary>A token for joining that the caller has made with the cluster key. The token itself is not sent.</summary>
/// <param name="Name">Identifies the token in lists and events.</param>
/// <param name="Key">The id of the cluster key.</param>
/// <param name="Digest">The HMAC of the token, as docs/internals/cluster-key.md describes it.</param>
/// <param name="Expires">The time for which it works, such as "1h".</param>
public sealed record JoinTokenRequest(string? Name, string? Key, string? Digest, string? Expires);

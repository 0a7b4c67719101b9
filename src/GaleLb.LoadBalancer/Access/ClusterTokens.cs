using System.Security.Cryptography;
using System.Text;
using GaleLb.LoadBalancer.Facts;
using GaleLb.Platform.Credentials;
using GaleLb.State.Access;

namespace GaleLb.LoadBalancer.Access;

/// <summary>Makes and recognizes the tokens of a replica with a cluster key. Thread-safe.</summary>
/// <param name="former">Returns the key that is being replaced, as long as it is accepted.</param>
internal sealed class ClusterTokens(ClusterKey key, Func<ClusterKey?> former, IStateSource store, CatchUp catchUp)
{
    /// <summary>Until then, the log may not have reached the entry that creates or revokes a token.</summary>
    public bool HasCaughtUp => catchUp.IsDone;

    public ClusterKey Key => key;

    public (string Token, TokenRecord Record) Create(string name, string role)
    {
        string token = ClusterToken.Create(name, key.Authority);
        return (token, new TokenRecord(name, role, key.Id, key.DigestOf(role, token)));
    }

    /// <summary>Returns null unless that is a valid token of the applied state.</summary>
    public TokenRecord? Find(string? token) => Find(token, store.State.Access);

    /// <summary>Returns null unless that is one of these tokens.</summary>
    public TokenRecord? Find(string? token, AccessState among)
    {
        if (token is null || ClusterToken.NameOf(token) is not { } name)
            return null;
        if (!among.Tokens.TryGetValue(name, out TokenRecord? record))
            return null;
        ClusterKey? signer = record.Key == key.Id ? key : former();
        return signer is not null && AreEqual(signer.DigestOf(record.Role, token), record.Digest) ? record : null;
    }

    /// <summary>Returns null unless that is a token for joining. One of a former key must not fetch the key that replaces it.</summary>
    public TokenRecord? FindJoin(string? token) =>
        Find(token) is { Role: TokenRecord.JoinRole } record && record.Key == key.Id ? record : null;

    private static bool AreEqual(string one, string other) =>
        CryptographicOperations.FixedTimeEquals(Encoding.UTF8.GetBytes(one), Encoding.UTF8.GetBytes(other));
}

using System.Collections.Immutable;
using GaleLb.State.Formats;

namespace GaleLb.State.Access;

/// <summary>Who may call the cluster. From state version <see cref="StateVersions.Tokens"/> on.</summary>
/// <param name="HasRevoked">Whether any token was ever revoked, which a backup could still have.</param>
/// <param name="SecuredBy">The credentials with which the last change of security was finished; empty for none.</param>
public sealed record AccessState(ImmutableSortedDictionary<string, TokenRecord> Tokens, bool HasRevoked, string SecuredBy)
{
    public static readonly AccessState Empty =
        new(ImmutableSortedDictionary.Create<string, TokenRecord>(StringComparer.Ordinal), false, "");

    /// <summary>The names of the tokens that can call the API. They may have been revoked since a backup.</summary>
    public IEnumerable<string> OfCallers => Tokens.Values.Where(token => token.Role != TokenRecord.NodeRole).Select(token => token.Name);

    /// <summary>Returns what a restore takes by default: the tokens without which running nodes would lose their clients.</summary>
    public AccessState OnlyOfNodes() => this with { Tokens = Tokens.RemoveRange(OfCallers) };

    /// <summary>Compares by value.</summary>
    public bool Equals(AccessState? other) =>
        other is not null && (HasRevoked, SecuredBy) == (other.HasRevoked, other.SecuredBy)
        && Tokens.Values.SequenceEqual(other.Tokens.Values);

    public override int GetHashCode() => HashCode.Combine(Tokens.Count, HasRevoked);

    internal static AccessState Fields(scoped ref FieldCodec codec, AccessState? value) => new(
        codec.Map(value?.Tokens, TokenRecord.CountMax, 8, TokenRecord.Fields, token => token.Name, StringComparer.Ordinal),
        codec.Bool(value?.HasRevoked), codec.Text(value?.SecuredBy));
}

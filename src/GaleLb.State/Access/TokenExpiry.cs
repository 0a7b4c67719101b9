using System.Collections.Immutable;
using GaleLb.State.Formats;
using GaleLb.State.Keys;

namespace GaleLb.State.Access;

/// <summary>The end of a token with the role <see cref="TokenRecord.JoinRole"/>.</summary>
public sealed record TokenExpiry(string Token, LogTime At)
{
    public const long ValidityMaxMs = 7 * 24 * 60 * 60 * 1000;

    internal static KeyKind<ImmutableArray<TokenExpiry>> List { get; } = new ListKind<TokenExpiry>(new(Fields), TokenRecord.CountMax);

    private static TokenExpiry Fields(scoped ref FieldCodec codec, TokenExpiry? value) =>
        new(codec.Text(value?.Token), codec.Time(value?.At));
}

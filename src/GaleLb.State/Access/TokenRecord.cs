using GaleLb.State.Formats;

namespace GaleLb.State.Access;

/// <summary>What the cluster knows of a token. Nobody can make the token from it.</summary>
/// <param name="Role">One of the constants, or the words before the token of a group in api_token_file.</param>
/// <param name="Key">The id of the cluster key.</param>
/// <param name="Digest">The HMAC of role and token, which only a holder of that key can compute.</param>
public sealed record TokenRecord(string Name, string Role, string Key, string Digest)
{
    public const string NodeRole = "node", ReaderRole = "reader", OperatorRole = "operator";

    /// <summary>Lets one machine fetch the cluster key and join. It opens nothing else.</summary>
    public const string JoinRole = "join";

    public const int CountMax = 1024;

    internal static TokenRecord Fields(scoped ref FieldCodec codec, TokenRecord? value) =>
        new(codec.Text(value?.Name), codec.Text(value?.Role), codec.Text(value?.Key), codec.Text(value?.Digest));
}

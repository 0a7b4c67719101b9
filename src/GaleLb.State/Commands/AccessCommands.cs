using GaleLb.State.Access;

namespace GaleLb.State.Commands;

// These commands require the state version StateVersions.Tokens.

public sealed record AddToken(TokenRecord Token) : Command(CommandKind.AddToken);

public sealed record RevokeToken(string Name) : Command(CommandKind.RevokeToken);

/// <summary>Finishes a change of security, and revokes the tokens of other keys. An empty text allows a change again.</summary>
public sealed record SetSecuredBy(string Credentials) : Command(CommandKind.SetSecuredBy);

using GaleLb.State.Access;

namespace GaleLb.State.Commands;

// These commands require the state version StateVersions.JoinTokens.

public sealed record AddJoinToken(TokenRecord Token, long ValidityMs) : Command(CommandKind.AddJoinToken);

/// <summary>Spends a token, and invites its machine. It replaces an earlier invitation of the same address.</summary>
/// <param name="Token">Null if the leader invites a member that has lost its data, and still has the key.</param>
public sealed record InviteReplica(Invitation Invitation, TokenRecord? Token) : Command(CommandKind.InviteReplica);

/// <summary>Ends an invitation whose replica has joined, or does not answer.</summary>
public sealed record EndInvitation(Invitation Invitation) : Command(CommandKind.EndInvitation);

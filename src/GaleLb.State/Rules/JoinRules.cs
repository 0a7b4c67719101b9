using System.Collections.Immutable;
using System.Net;
using GaleLb.State.Access;
using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Texts;

namespace GaleLb.State.Rules;

/// <summary>Adds and spends the tokens with which machines join, and keeps their invitations.</summary>
public static class JoinRules
{
    /// <summary>Whether a token for joining has outlived its time. The next one that is added or spent removes it.</summary>
    public static bool HasExpired(ClusterState state, string token, LogTime now) =>
        state.TokenExpiries.Any(expiry => expiry.Token == token && expiry.At <= now);

    /// <summary>Returns the state as a backup has it. A restore must not bring back a token that was spent since.</summary>
    public static ClusterState WithoutJoins(ClusterState state) => Without(state, state.TokenExpiries) with { Invitations = [] };

    internal static CommandAnswer Add(Transition t, AddJoinToken command) => t.Attempt(() =>
    {
        if (!t.State.IsMachineOnly)
            return t.Conflict("the files of this cluster list its replicas; add one as docs/operations/maintenance.md says");
        if (command.Token.Role != TokenRecord.JoinRole)
            return t.Invalid("role", $"expected {TokenRecord.JoinRole}");
        if (command.ValidityMs is <= 0 or > TokenExpiry.ValidityMaxMs)
            return t.Invalid("expires", "expected a time above zero, and of at most 7 days");
        RemoveExpired(t);
        CommandAnswer answer = AccessRules.Add(t, command.Token, TextCode.JoinTokenCreated);
        t.State = t.State with { TokenExpiries = t.State.TokenExpiries.Add(new(command.Token.Name, t.Now.Plus(command.ValidityMs))) };
        return answer;
    });

    internal static CommandAnswer Invite(Transition t, InviteReplica command) => t.Attempt(() =>
    {
        Invitation wanted = command.Invitation;
        if (!IPEndPoint.TryParse(wanted.Address, out IPEndPoint? address) || address.Port == 0)
            return t.Invalid("address", "expected the IP address and the port of a replica");
        ImmutableArray<Invitation> others = t.State.Invitations.RemoveAll(other => other.Address == wanted.Address);
        if (others.Length >= Invitation.CountMax)
            return t.Conflict($"{Invitation.CountMax} replicas already wait to join");
        if (others.FirstOrDefault(other => other.Source?.Equals(wanted.Source) == true) is { } rival)
            return t.Conflict($"{wanted.Source} is the source address of {rival.Address}, which waits to join", "source_address");
        if (others.FirstOrDefault(other => !other.Replaces.IsNone && other.Replaces == wanted.Replaces) is { } successor)
            return t.Conflict($"{successor.Address} already waits to replace that member", "replace");
        if (command.Token is { } token && Spend(t, token, wanted.Address) is { } refusal)
            return refusal;
        t.State = t.State with { Invitations = others.Add(wanted) };
        return t.Ok();
    });

    internal static CommandAnswer End(Transition t, Invitation ended)
    {
        t.State = t.State with { Invitations = t.State.Invitations.Remove(ended) };
        return t.Ok();
    }

    /// <summary>Removes a token for joining; returns false if there is none of that name.</summary>
    internal static bool Remove(Transition t, string token)
    {
        ImmutableArray<TokenExpiry> found = t.State.TokenExpiries.RemoveAll(expiry => expiry.Token != token);
        if (found.IsEmpty)
            return false;
        t.State = Without(t.State, found);
        return true;
    }

    private static CommandAnswer? Spend(Transition t, TokenRecord token, string address)
    {
        RemoveExpired(t);
        if (t.State.Access.Tokens.GetValueOrDefault(token.Name) != token || !Remove(t, token.Name))
            return t.Conflict("the token has expired, or was used or revoked; on a member, `galectl invite` makes a new one");
        t.Record(EventKind.SettingsChanged, $"token {token.Name}", new(TextCode.JoinTokenSpent, address));
        return null;
    }

    private static void RemoveExpired(Transition t) =>
        t.State = Without(t.State, t.State.TokenExpiries.RemoveAll(expiry => expiry.At > t.Now));

    private static ClusterState Without(ClusterState state, ImmutableArray<TokenExpiry> removed) => state with
    {
        Access = state.Access with { Tokens = state.Access.Tokens.RemoveRange(removed.Select(expiry => expiry.Token)) },
        TokenExpiries = state.TokenExpiries.RemoveRange(removed),
    };
}

using GaleLb.State.Access;
using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Texts;

namespace GaleLb.State.Rules;

/// <summary>Adds and revokes tokens, and finishes changes of security.</summary>
internal static class AccessRules
{
    public static CommandAnswer Add(Transition t, TokenRecord token) => Add(t, token, new(TextCode.TokenCreated, token.Role));

    public static CommandAnswer Add(Transition t, TokenRecord token, StateText cause)
    {
        AccessState access = t.State.Access;
        if (NameRules.CheckToken(token.Name) is { } wrong)
            return t.Invalid("name", wrong);
        if (access.Tokens.ContainsKey(token.Name))
            return t.Conflict($"a token is already named '{token.Name}', and cannot be shown again; choose another name", "name");
        if (access.Tokens.Count >= TokenRecord.CountMax)
            return t.Conflict($"at most {TokenRecord.CountMax} tokens are possible; nodes can share one");
        t.State = t.State with { Access = access with { Tokens = access.Tokens.Add(token.Name, token) } };
        t.Record(EventKind.SettingsChanged, $"token {token.Name}", cause);
        return t.Ok();
    }

    public static CommandAnswer Revoke(Transition t, string name)
    {
        AccessState access = t.State.Access;
        if (!access.Tokens.ContainsKey(name))
            return t.NotFound($"no token is named '{name}'");
        // No backup has a token for joining, so its revocation does not concern a restore.
        if (!JoinRules.Remove(t, name))
            t.State = t.State with { Access = access with { Tokens = access.Tokens.Remove(name), HasRevoked = true } };
        t.Record(EventKind.SettingsChanged, $"token {name}", TextCode.TokenRevoked);
        return t.Ok();
    }

    public static CommandAnswer SetSecuredBy(Transition t, string credentials)
    {
        if (t.State.Access.SecuredBy == credentials)
            return t.Ok(TextCode.NothingToChange);
        bool finishes = credentials.Length > 0;
        foreach (TokenRecord token in t.State.Access.Tokens.Values.Where(token => finishes && token.Key != credentials))
            Revoke(t, token.Name);
        t.State = t.State with { Access = t.State.Access with { SecuredBy = credentials } };
        t.Record(EventKind.SettingsChanged, "security", finishes ? TextCode.SecurityFinished : TextCode.SecurityReopened);
        return t.Ok();
    }

    /// <summary>Adds the tokens of a backup, so that its nodes can join, unless one of them may have been revoked here.</summary>
    public static AccessState Restore(AccessState present, AccessState saved) => present.HasRevoked ? present : present with
    {
        Tokens = present.Tokens.AddRange(saved.Tokens.RemoveRange(present.Tokens.Keys).Take(TokenRecord.CountMax - present.Tokens.Count)),
        HasRevoked = saved.HasRevoked,
    };
}

using System.Collections.Immutable;
using GaleLb.State.Services;

namespace GaleLb.State.Commands;

/// <summary>
/// Checks the texts of a command before it is encoded. Requests, heartbeats and messages of other replicas can contain texts of any length,
/// but the format of the log limits them.
/// </summary>
public static class CommandTexts
{
    /// <summary>Returns the invalid field and the reason; null if the command can be encoded.</summary>
    public static (string Field, string Message)? Check(CommandEnvelope envelope)
    {
        foreach ((string field, string text, int lengthMax) in Of(envelope))
        {
            if (text.Length > lengthMax)
                return (field, $"at most {lengthMax} characters expected, not {text.Length}");
            if (!IsUnicode(text))
                return (field, "Unicode text expected; this text contains half of a surrogate pair");
        }

        return null;
    }

    private static IEnumerable<(string Field, string Text, int LengthMax)> Of(CommandEnvelope envelope) =>
    [
        ("origin", envelope.Origin.ToString(), CommandEnvelope.OriginMax),
        ("idempotency_key", envelope.IdempotencyKey ?? "", CommandEnvelope.IdempotencyKeyMax),
        .. Of(envelope.Command),
    ];

    private static IEnumerable<(string Field, string Text, int LengthMax)> Of(Command command) => command switch
    {
        Batch batch => batch.Commands.SelectMany(Of),
        BanNode ban => [Node(ban.Node), Reason(ban.Reason)],
        DefineNode define => [Node(define.Node), .. Services("services", define.Definition.Services)],
        ChangeSourceNode change => [Service("name", change.Group), Node(change.Source), .. Of(change.Change)],
        NodeCommand requested => [Node(requested.Node)],
        SetNodeDrains drains => drains.Nodes.Select(Node),
        NodeRegister register => [Node(register.Node), .. Services("services", register.Description.Services)],
        NodeServiceHealth health => [Node(health.Node), .. Services("not_serving", health.NotServing)],
        NodeDrainRequests drain => [Node(drain.Node), .. Services("not_serving", drain.NotServing), .. Services(
            "draining", drain.Draining)],
        NodeSecondAddress second => [Node(second.Node), .. Services("not_serving", second.NotServing)],
        NodeSpared spared => [Node(spared.Node), .. Services("services", spared.Services)],
        NodeClosedPorts closed => [Node(closed.Node), .. Services("services", closed.Services)],
        NodeDecision decision => [Node(decision.Node)],
        DeparturesExpired expired => [Node(expired.Node)],
        PlaceEmptied emptied => [Node(emptied.Node)],
        SetLoadShare share => [Node(share.Node)],
        SetBypass bypass => [Node(bypass.Node), Service("service", bypass.Service)],
        RecordFinding { Key: var key } found =>
            new[] { key.Code, key.Service, key.Node, key.Subject, key.Replica, found.Message }.Select(Reason),
        AdvanceSlowStart advance => [Service("service", advance.Service)],
        ServiceChecked results => [Service("service", results.Service)],
        RetryCheck retry => [Service("service", retry.Service)],
        AddService add => Definition(add.Definition),
        ReplaceService replace => Definition(replace.Definition),
        RemoveService remove => [Service("name", remove.Name)],
        BlockClients block => [Reason(block.Reason)],
        RecordMemberCommand record => [("member", record.Member, NameRules.TextMax), ("order", record.Text, NameRules.TextMax)],
        Bootstrap bootstrap => Services("services", bootstrap.Settings.Services),
        FoundCluster founding => Services("services", founding.Settings.Services),
        StageSettings stage => Services("services", stage.Settings.Services),
        ReloadSettings reload => new[] { reload.Settings, reload.File, reload.Edited }.SelectMany(s => s.Services).SelectMany(Definition),
        ChangeGroup change =>
        [
            Service("name", change.Group), .. change.Changed.Services.SelectMany(Definition),
            .. Services("services", change.RemovedServices), .. change.RemovedNodes.Select(Node),
        ],
        ChangeClaims claims =>
            [Service("name", claims.Group), .. claims.Assigned.Select(item => ("claims.key", item.Key, Pools.PoolAssignment.KeyMax))],
        RemoveGroup remove => [Service("name", remove.Group)],
        BindGroup bind => [Service("name", bind.Group), Controller(bind.Controller), Controller(bind.Former)],
        ApplySettings apply => apply.Settings.Services.SelectMany(Definition),
        AddToken add => Token(add.Token),
        AddJoinToken add => Token(add.Token),
        InviteReplica invite => [Invited(invite.Invitation), .. invite.Token is null ? [] : Token(invite.Token)],
        EndInvitation end => [Invited(end.Invitation)],
        SetSecuredBy secured => [Key(secured.Credentials)],
        RevokeToken revoke => [("name", revoke.Name, NameRules.ShortNameMax)],
        _ => [],
    };

    private static IEnumerable<(string Field, string Text, int LengthMax)> Token(Access.TokenRecord token) =>
        [("name", token.Name, NameRules.ShortNameMax), ("role", token.Role, NameRules.TextMax), Key(token.Key), Key(token.Digest)];

    private static (string Field, string Text, int LengthMax) Invited(Access.Invitation invitation) =>
        ("address", invitation.Address, NameRules.ShortNameMax);

    private static IEnumerable<(string Field, string Text, int LengthMax)> Definition(ServiceDefinition service) =>
    [
        Service("name", service.Name),
        Note(service),
        ("check.send", service.HealthCheck?.Send ?? "", ServiceCheck.TextMax),
        ("check.expect", service.HealthCheck?.Expect ?? "", ServiceCheck.TextMax),
        .. service.BackupNodes.Select(node => ("backup_nodes", node, NameRules.NodeNameMax + 1)),
    ];

    private static (string Field, string Text, int LengthMax) Node(string name) => ("node", name, NameRules.NodeNameMax);

    private static (string Field, string Text, int LengthMax) Controller(string text) =>
        ("controller", text, Settings.GroupBinding.ControllerLengthMax);

    private static (string Field, string Text, int LengthMax) Key(string text) => ("key", text, NameRules.TextMax);

    private static (string Field, string Text, int LengthMax) Reason(string text) => ("reason", text, NameRules.TextMax);

    private static (string Field, string Text, int LengthMax) Service(string field, string name) => (field, name, NameRules.ServiceNameMax);

    private static IEnumerable<(string Field, string Text, int LengthMax)> Services(string field, ImmutableArray<string> names) =>
        names.Select(name => Service(field, name));

    private static IEnumerable<(string Field, string Text, int LengthMax)> Services(
        string field, ImmutableArray<ServiceDefinition> services) =>
        services.SelectMany(service => new[] { Service(field, service.Name), Note(service) });

    private static (string Field, string Text, int LengthMax) Note(ServiceDefinition service) =>
        ("note", service.Note, Keys.TextKind.LengthMax);

    private static bool IsUnicode(string text)
    {
        for (int at = 0; at < text.Length; at++)
        {
            if (!char.IsSurrogate(text[at]))
                continue;
            if (at + 1 == text.Length || !char.IsSurrogatePair(text[at], text[at + 1]))
                return false;
            at++;
        }

        return true;
    }
}

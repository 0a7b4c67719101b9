using System.Globalization;
using GaleLb.State.Released;

namespace GaleLb.State.Texts;

/// <summary>
/// The sentences that users see, where they differ from the <see cref="ReleasedTexts"/>. They can be changed at any time: {0}, {1}, …
/// stand for the values in the state, and a sentence may use them in any order or leave some out.
/// </summary>
internal static class CurrentTexts
{
    public static string Of(StateText text) => Of(IsBeyondLimit(text) ? TextCode.Failure : text.Code);

    /// <summary>The last node of a service is not blacklisted, so its failures can exceed the limit.</summary>
    private static bool IsBeyondLimit(StateText text) =>
        text is { Code: TextCode.FailureOf, Values: [_, var count, var limit] } && NumberOf(count) > NumberOf(limit);

    private static long? NumberOf(StateText text) =>
        long.TryParse(text.ToString(), NumberStyles.None, CultureInfo.InvariantCulture, out long number) ? number : null;

    private static string Of(TextCode code) => code switch
    {
        TextCode.CheckFailed => "its health check failed",
        TextCode.Left => "it announced that it leaves",
        TextCode.StoppedAfterDrain => "it was drained and takes no more connections; the open ones last",
        TextCode.Silent => "no heartbeat since its blacklisting ended",

        TextCode.Probing => "probing",
        TextCode.Routable => "routable",
        TextCode.Down => "down",
        TextCode.Blacklisted => "blacklisted",

        TextCode.NothingChanged => "nothing changed",
        TextCode.ClaimedBy => "node '{0}' uses the address, and this one was silent",
        TextCode.ClaimedAfterSilence => "another node uses the address, and this one was silent",

        TextCode.MaxConnectionsChanged => "max_connections {0} to {1}",

        TextCode.RenamedTo => "renamed to {0}",
        TextCode.RenamedFrom => "renamed from {0}",
        TextCode.SecondAddressChanged => "second address {0} to {1}",
        TextCode.SecondDoesNotServe => "its second address {0} does not serve {1}",
        TextCode.SecondServesAll => "its second address {0} passes all checks",
        TextCode.HeardAgain => "passes its checks again",
        TextCode.HeardAgainAfter => "passes its checks again; was down: {0}",
        TextCode.ChecksPassed => "passed its checks",
        TextCode.Failure => "{0}, failure {1}",
        TextCode.FailureOf => "{0}, failure {1} of {2}",
        TextCode.HeldByEjectShare => "max_eject_share allows the removal of {0} of {1} nodes within {2} ms, and {3} were removed",
        TextCode.FailuresReset => "routable for black_list_expiry; {0} failures reset",

        TextCode.FindingRaised => "{0}: {1}",
        TextCode.FindingEnded => "{0}: no longer reported",
        TextCode.Bypassed => "connections of {0} fail on the clients' path; other nodes get the new ones",
        TextCode.BypassEnded => "{0} no longer bypasses it",
        TextCode.DrainRequested => "its health check asks to drain {0}",
        TextCode.DrainRequestEnded => "its health check asks for no drain any more",

        TextCode.Ordered => "requested",
        TextCode.WeightOrdered => "weight {0} to {1}, requested",
        TextCode.AlreadyDraining => "it is already draining",

        TextCode.Service => "{1} {2}:{3} to port {4}, {5}, {6}",
        TextCode.Tcp => "tcp",
        TextCode.Udp => "udp",
        TextCode.L4 => "l4",
        TextCode.L3 => "l3",
        TextCode.L2 => "l2",
        TextCode.FiveTuple => "five_tuple",
        TextCode.Source => "source",
        TextCode.ProxyProtocol => "proxy_protocol",
        TextCode.ChangeHeld => "no node passes its new check or port; it keeps the former ones until one does",
        TextCode.ListHeld => "no node of its new list passes the check; it keeps the former list until one does",
        TextCode.NotChecked => "no service checks it",
        TextCode.NeededBy => "no healthy node can take over {0}",
        TextCode.ActiveConnectionsStay => "only the silent ones, because {0}",
        TextCode.DrainStays => "{0}; it gets no clients when it returns, until its drain or weight 0 is ended",
        TextCode.DrainResumed => "an operator had drained it, or set its weight to 0, before it was forgotten",
        TextCode.DrainDropped => "only the drains of the last {0} forgotten nodes are kept",
        TextCode.PortsClosed => "accepts no connections for {0}",
        TextCode.PortsOpen => "accepts connections again",
        TextCode.ServiceChecked => "{0} of {1} nodes pass its check",
        TextCode.NodeChosen => "{0} gets the connections",
        TextCode.NoNodeChosen => "{0} gets no more connections, and no other node can",

        TextCode.Restored => "the state of cluster {0} at index {1}; services: {2}, nodes: {3}",
        TextCode.RestoredUnlikeFiles => "{0}. The backup lacks or overrides this in the replicas' files: {1}",

        TextCode.RestoredWithoutTokens => "{0}; left out {1} of its tokens, such as '{2}', which may have been revoked or replaced; "
            + "create new ones, or empty all replicas and restore only this backup",
        TextCode.TokenCreated => "created with the role {0}",
        TextCode.TokenRevoked => "revoked",
        TextCode.SecurityFinished => "only TLS with the key or the certificates in use is accepted",
        TextCode.SecurityReopened => "accept_plain and former_cluster_key have an effect again",
        TextCode.MachineOnlyBegan => "all replicas have machine_only, so services are in the cluster alone",
        TextCode.MachineOnlyEnded => "a replica no longer has machine_only",
        TextCode.JoinTokenCreated => "created for a machine that joins",
        TextCode.JoinTokenSpent => "used by {0}, which gets the cluster key",
        TextCode.NoReplicaPasses => "no replica passes its checks",
        TextCode.OutdatedEdits => "its edits are older than the cluster's settings, and change nothing",
        TextCode.GroupBound => "bound to the controller {0}",
        TextCode.PoolAddress => "{0} of group {1}, pool {2}",

        TextCode.BadTime => "a replicated time of 0 or more expected, {0} found",
        TextCode.RedundantFlags => "flags that add no information",
        TextCode.UnknownField => "the tag {0} is unknown in this state version, or out of order",
        TextCode.BadFieldValue => "the field with the tag {0} has its default, or a value that it cannot have",
        TextCode.BadVarint => "a number of at most 64 bits in its shortest form expected",
        _ => ReleasedTexts.Of(code),
    };
}

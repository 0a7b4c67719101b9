namespace GaleLb.LoadBalancer.Findings;

/// <summary>The stable codes of findings. docs/reference/findings.md explains each one.</summary>
internal static class FindingCode
{
    // From the packets of clients.
    public const string NodeSilent = "node_silent";
    public const string NoRouteToClient = "no_route_to_client";
    public const string ClientSilent = "client_silent";

    // From probes.
    public const string NodeUnreached = "node_unreached";
    public const string PortClosed = "port_closed";
    public const string SourceBlocked = "source_blocked";
    public const string ServiceAddressSilent = "service_address_silent";
    public const string TunnelSilent = "tunnel_silent";
    public const string MtuTooSmall = "mtu_too_small";

    // From checks.
    public const string ServerFull = "server_full";
    public const string LoginRefused = "login_refused";

    // From this process.
    public const string Overloaded = "overloaded";

    // From gale-node.
    public const string NodeUnprepared = "node_unprepared";
    public const string WrongAnswerAddress = "wrong_answer_address";

    // From the configuration and from controllers.
    public const string FamilyWithoutNode = "family_without_node";
    public const string SecondAddressFailing = "second_address_failing";
    public const string AddressOnOtherInterface = "address_on_other_interface";
    public const string AddressWithoutService = "address_without_service";
    public const string SourceAddressShared = "source_address_shared";
    public const string SourceAddressCannotMove = "source_address_cannot_move";
    public const string AddressWithdrawn = "address_withdrawn";
    public const string WithdrawalWithoutBgp = "withdrawal_without_bgp";
    public const string ControllerSilent = "controller_silent";
}

using GaleLb.DataPlane.Netlink;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Programs;

/// <summary>The mode of all public interfaces, and the reason for it.</summary>
/// <param name="Mode">Native, Generic or Tc.</param>
/// <param name="Reason">For people: a clause without a full stop.</param>
internal sealed record ModeChoice(XdpMode Mode, string Reason)
{
    /// <summary>Chosen by <c>xdp_mode = "auto"</c>, not set.</summary>
    public bool IsAutomatic { get; init; }

    /// <summary>XDP is configured but cannot forward every packet here, so a program in TC forwards the others.</summary>
    public bool NeedsTcBehind { get; init; }

    public static ModeChoice Automatic(XdpMode mode, string reason) => new(mode, reason) { IsAutomatic = true };
}

/// <summary>
/// Selects the mode for <c>xdp_mode = "auto"</c>: native XDP between NICs whose drivers are known to forward well by it, otherwise TC. It
/// attaches nothing, because that resets the link of most NICs. Pure except for <paramref name="ask"/>.
/// </summary>
/// <remarks>
/// Generic XDP is never chosen. It receives merged packets and packets with partial checksums, and cannot recognize them. Native XDP on a
/// veth receives the latter too.
/// </remarks>
/// <param name="ask">Reads what the driver of a NIC supports.</param>
internal sealed class ModeSelection(NetworkSnapshot network, Func<Link, XdpAbility> ask)
{
    /// <summary>
    /// Whether an earlier process has left programs, and native XDP does not forward with them on all cards. Clients may be served already.
    /// </summary>
    public bool IsRestartWithoutXdp { get; init; }

    /// <summary>Whether each stop removes the programs.</summary>
    public bool DetachesAtStop { get; init; }

    /// <param name="others">Other interfaces through which nodes are reached and that cannot transmit redirected packets.</param>
    public ModeChoice Choose(XdpMode wanted, IReadOnlyList<Link> publicLinks, Link privateLink, params IEnumerable<Link> others)
    {
        string? receiving = wanted == XdpMode.Tc ? null : publicLinks.Select(ObstacleOnReceiving).FirstOrDefault(o => o is not null);
        if (wanted != XdpMode.Auto)
            return new ModeChoice(wanted, "set by xdp_mode") { NeedsTcBehind = wanted == XdpMode.Generic || receiving is not null };
        Link target = network.DeviceOf(privateLink);
        if (receiving is not null)
            return ModeChoice.Automatic(XdpMode.Tc, receiving);
        if (ObstacleOnTransmitting(target) is { } transmitting)
            return ModeChoice.Automatic(XdpMode.Tc, transmitting);
        if (others.FirstOrDefault() is { } other)
            return ModeChoice.Automatic(XdpMode.Tc, $"some nodes are reached by {other.Name}, which does not transmit what XDP redirects");
        IEnumerable<Link> cards = publicLinks.Prepend(target).SelectMany(link => Cards(link)!);
        if (cards.Select(card => ask(card).FindRisk(card)).FirstOrDefault(found => found is not null) is { } risk)
            return ModeChoice.Automatic(XdpMode.Tc, risk);
        if (DetachesAtStop)
            return ModeChoice.Automatic(XdpMode.Tc, "with on_exit = \"detach\", native XDP would reset the links at each restart");
        if (IsRestartWithoutXdp)
            return ModeChoice.Automatic(XdpMode.Tc, "the last process did not use native XDP here, and only a boot changes the choice");
        string drivers = publicLinks is [var only] ? $"the driver of {only.Name} runs" : "the drivers of all public interfaces run";
        return ModeChoice.Automatic(XdpMode.Native, $"{drivers} XDP, and that of {target.Name} transmits what XDP redirects");
    }

    /// <summary>Why XDP does not work for packets that an interface receives; null if it does.</summary>
    private string? ObstacleOnReceiving(Link link)
    {
        if (link.Kind == "veth")
            return $"{link.Name} is a veth device, whose packets may have partial checksums or be merged (GRO); TC can forward those";
        if (link is { Kind: "bond", BondMode: BondMode.ActiveBackup })
            return $"{link.Name} is a bond in active-backup mode, where XDP would forward what the inactive port receives as well";
        if (Cards(link) is not { } cards)
            return $"{link.Name} is {Describe(link)}, where the kernel merges packets before XDP receives them";
        foreach (Link card in cards)
        {
            if (ask(card) is { Redirects: false } ability)
                return $"the driver of {card.Name}, {ability.Driver}, does not redirect packets in XDP";
        }

        return null;
    }

    /// <summary>Why an interface cannot transmit redirected packets; null if it can.</summary>
    private string? ObstacleOnTransmitting(Link link)
    {
        if (Cards(link) is not { } cards)
            return $"packets to nodes leave through {link.Name}, {Describe(link)}, which does not transmit what XDP redirects";
        foreach (Link card in cards)
        {
            if (ask(card) is { Transmits: false } ability)
                return $"the driver of {card.Name}, {ability.Driver}, does not transmit what XDP redirects";
        }

        return null;
    }

    /// <summary>The NICs whose drivers run the XDP programs of an interface; null if there are none or other devices as well.</summary>
    private Link[]? Cards(Link link)
    {
        if (link.Kind.Length == 0)
            return [link];
        if (link.Kind != "bond" || link.BondMode is BondMode.Broadcast or BondMode.TransmitLoadBalancing or BondMode.AdaptiveLoadBalancing)
            return null;
        Link[] ports = [.. network.PortsOf(link)];
        return ports.Length > 0 && ports.All(p => p.Kind.Length == 0) ? ports : null;
    }

    private static string Describe(Link link) =>
        link.Kind == "bond" ? "a bond whose mode or ports do not support XDP" : $"a software device ({link.Kind})";
}

using System.Collections.Immutable;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Netlink;
using GaleLb.DataPlane.Pins;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Programs;

/// <summary>The packet programs, by where they are attached.</summary>
/// <param name="TcBehind">The program in TC on the public interface, after <paramref name="Public"/> in XDP; null if there is none.</param>
internal readonly record struct DecidingPrograms(BpfProgram Public, BpfProgram? TcBehind, BpfProgram TcPrivate);

/// <summary>
/// All attached programs of this replica: TC and perhaps XDP on the public interfaces, TC on the private one, and a pass program on the
/// target of XDP redirects.
/// </summary>
/// <param name="xdp">By public interface; empty in TC.</param>
internal sealed class Attachments(
    ModeChoice choice, Dictionary<Link, XdpHook> xdp, TcFilter publicFilter, XdpHook? passHook, TcFilter privateFilter, Link target)
    : IDisposable
{
    /// <summary>The maximum length that an IP header can contain. Larger merged packets (BIG TCP) have a length of 0.</summary>
    private const uint TellableMax = 65536;

    /// <summary>Whether all programs are attached. A public interface that was deleted does not count while another one is left.</summary>
    public bool AreComplete => IsPrivateAttached && PresentLinks.All(IsPublicAttached);

    /// <summary>The pins of native XDP that an earlier process has attached, and that now passes all packets.</summary>
    private string[] IdlePins { get; init; } = [];

    private Link PrivateLink => privateFilter.Devices[0];

    private bool IsPrivateAttached => privateFilter.IsAttached(PrivateLink) && passHook is not { IsAttached: false };

    private ImmutableArray<Link> PresentLinks => PublicLinks.WithoutDeleted(publicFilter.Devices);

    /// <exception cref="NativeXdpException">Native XDP was chosen automatically, but cannot be attached or would not forward.</exception>
    public static Attachments Attach(
        ProgramSet programs, ModeChoice choice, ImmutableArray<Link> publicLinks, Link privateLink, NetworkSnapshot network,
        PinDirectory pins, List<string> warnings, Rollback rollback)
    {
        Link[] links = [.. publicLinks.Prepend(privateLink).Distinct()];
        foreach (Link link in links)
            ClsactQdisc.Make(pins, link, rollback);
        // Attach the program for responses first, so that it is there before the first packet is forwarded.
        TcFilter tc = TcFilter.Attach(programs.TcPrivate, [privateLink], network, pins, pins.TcPrivateProgram, rollback);
        foreach (Link link in links)
        {
            bool isInTc = choice.Mode == XdpMode.Tc || choice.NeedsTcBehind || link == privateLink;
            if (isInTc)
                WarnOfLargePackets(link, warnings);
            if (isInTc || !XdpAttachment.Query(link.Ifindex).Any)
                DisableMerging(link, network, warnings);
        }

        Link device = network.DeviceOf(privateLink);
        // Attach this before XDP is replaced in another mode: it forwards packets in the meantime.
        TcFilter inTc = TcFilter.Attach(programs.TcBehind ?? programs.Public, publicLinks, network, pins, pins.TcPublicProgram, rollback);
        // After the filter, which recognizes another replica.
        foreach (Link link in choice is { Mode: XdpMode.Tc, IsAutomatic: true } ? publicLinks : [])
            XdpHook.RefuseForeign(link, [.. pins.FindXdpPublicLinks(), pins.XdpPrivateLink]);
        if (choice.Mode == XdpMode.Tc)
        {
            string[] idle = choice.IsAutomatic ? IdleLeft(programs.XdpPass, [.. publicLinks, device], pins, rollback) : [];
            // A former program in XDP sees packets first. It would open connections in a table that the program for responses does not use.
            foreach (string pin in programs.MovesFlows ? pins.FindXdpPublicLinks().Except(idle) : [])
                XdpHook.TakeOffLeft(pin, rollback);
            return new Attachments(choice, [], inTc, null, tc, device) { IdlePins = idle };
        }

        Dictionary<Link, string> paths = ArrangeXdpPins(publicLinks, network, pins, rollback);
        // The private card is first: it gets no redirected frames while it resets, and its refusal leaves the public cards untouched.
        XdpHook? pass = choice.Mode == XdpMode.Native && !publicLinks.Contains(device)
            ? AttachPass(programs.XdpPass, device, choice, pins, warnings, rollback)
            : null;
        if (choice.IsAutomatic && pass is not null && ObstacleOnTransmitting(device) is { } silent)
            throw new NativeXdpException(silent);
        Dictionary<Link, XdpHook> xdp = publicLinks.OrderBy(link => link != device).ToDictionary(
            link => link, link => XdpHook.Attach(programs.Public, link, paths[link], choice.Mode, warnings, rollback));
        return new Attachments(choice, xdp, inTc, pass, tc, device);
    }

    /// <summary>Why frames that native XDP forwards reach no node, as far as the kernel reports the features of drivers; or null.</summary>
    public string? FindObstacle()
    {
        // Such a card gets all frames by XDP_TX.
        bool isOnlyCard = xdp.Count == 1 && xdp.ContainsKey(target) && target.Kind.Length == 0;
        if (choice.Mode != XdpMode.Native || isOnlyCard)
            return null;
        if (PresentLinks.FirstOrDefault(link => XdpFeaturesReader.Read(link.Ifindex)?.HasFlag(XdpFeatures.Redirect) == false) is { } unfit)
            return $"the driver of {unfit.Name} does not redirect packets in XDP";
        return ObstacleOnTransmitting(target);
    }

    /// <summary>
    /// Detaches programs of an earlier process that this one does not use, as the last step of a start. Until then XDP sees packets
    /// first, and TC does not see what XDP has forwarded.
    /// </summary>
    public void DetachUnused(PinDirectory pins)
    {
        privateFilter.DetachElsewhere();
        publicFilter.DetachElsewhere();
        // The public programs are first, because they redirect to the private card.
        foreach (string pin in choice.Mode == XdpMode.Tc ? pins.FindXdpPublicLinks().Except(IdlePins) : [])
            XdpHook.TakeOffLeft(pin);
        if (passHook is null && !IdlePins.Contains(pins.XdpPrivateLink))
            XdpHook.TakeOffLeft(pins.XdpPrivateLink);
    }

    /// <summary>Returns the status of each interface, the public ones first.</summary>
    /// <param name="present">The mode that forwards now.</param>
    public ImmutableArray<InterfaceStatus> Status(ModeChoice present)
    {
        InterfaceStatus privateSide =
            new(PrivateLink.Name, PrivateLink.Ifindex, InterfaceRole.Private, passHook?.Mode ?? XdpMode.Off, IsPrivateAttached);
        return privateSide.Behind(publicFilter.Devices.Select(link =>
            new InterfaceStatus(link.Name, link.Ifindex, InterfaceRole.Public, present.Mode, IsPublicAttached(link))
            {
                Reason = present.Reason,
            }));
    }

    /// <summary>
    /// Returns the steps that attach again what another program has detached, such as a script that clears the filters of an interface.
    /// Each works like <see cref="TcFilter.Restore"/>.
    /// </summary>
    public IEnumerable<(string Interface, Func<bool> Restore)> RestoreSteps()
    {
        // The program for responses is first, as at the start.
        yield return (PrivateLink.Name, () => privateFilter.Restore(PrivateLink));
        if (passHook is not null)
            yield return (target.Name, passHook.Restore);
        foreach (Link link in PresentLinks)
        {
            yield return (link.Name, () => publicFilter.Restore(link));
            if (xdp.TryGetValue(link, out XdpHook? hook))
                yield return (link.Name, hook.Restore);
        }
    }

    /// <inheritdoc cref="TcFilter.Placements"/>
    public TcPlacement[] Placements(Rollback opened) => [.. privateFilter.Placements(opened), .. publicFilter.Placements(opened)];

    /// <summary>Replaces the attached programs: either all or, if one of them fails, none.</summary>
    public void Exchange(DecidingPrograms programs, DecidingPrograms former)
    {
        using Rollback rollback = new();
        privateFilter.Exchange(programs.TcPrivate, former.TcPrivate);
        rollback.OnFailure(() => privateFilter.Exchange(former.TcPrivate, programs.TcPrivate));
        (BpfProgram inTc, BpfProgram formerInTc) = (programs.TcBehind ?? programs.Public, former.TcBehind ?? former.Public);
        if (inTc != formerInTc)
        {
            publicFilter.Exchange(inTc, formerInTc);
            rollback.OnFailure(() => publicFilter.Exchange(formerInTc, inTc));
        }

        foreach (XdpHook hook in xdp.Values)
        {
            hook.Exchange(programs.Public);
            rollback.OnFailure(() => hook.Exchange(former.Public));
        }

        rollback.Keep();
    }

    /// <summary>Detaches all programs, beginning with the public interfaces.</summary>
    public void Detach()
    {
        foreach (XdpHook hook in xdp.Values)
            hook.Detach();
        foreach (string pin in IdlePins)
            XdpHook.TakeOffLeft(pin);
        publicFilter.Detach();
        passHook?.Detach();
        privateFilter.Detach();
    }

    public void Dispose()
    {
        foreach (XdpHook hook in xdp.Values)
            hook.Dispose();
        passHook?.Dispose();
    }

    private bool IsPublicAttached(Link link) => publicFilter.IsAttached(link) && xdp.GetValueOrDefault(link) is not { IsAttached: false };

    /// <summary>
    /// Returns the pin for each public interface, and moves the links of an earlier process there. Detaches those that are on the wrong
    /// interface, which can have only one.
    /// </summary>
    private static Dictionary<Link, string> ArrangeXdpPins(
        ImmutableArray<Link> publicLinks, NetworkSnapshot network, PinDirectory pins, Rollback rollback)
    {
        Dictionary<Link, string> paths = publicLinks.ToDictionary(
            link => link, link => publicLinks.Length == 1 ? pins.XdpPublicLink : $"{pins.XdpPublicLink}_{link.Ifindex}");
        if (PathFor(pins.XdpPrivateLink) is not null)
            XdpHook.TakeOffLeft(pins.XdpPrivateLink, rollback);
        foreach (string pin in pins.FindXdpPublicLinks().Where(pin => PathFor(pin) is null))
            XdpHook.TakeOffLeft(pin, rollback);
        foreach (string pin in pins.FindXdpPublicLinks())
        {
            if (PathFor(pin) is not { } path || path == pin)
                continue;
            File.Move(pin, path, overwrite: true);
            rollback.OnFailure(() => File.Move(path, pin, overwrite: true));
        }

        return paths;

        string? PathFor(string pin) => XdpHook.InterfaceOfLeft(pin, network) is { } link ? paths.GetValueOrDefault(link) : null;
    }

    /// <summary>Keeps the native XDP of an earlier process attached to these devices, but without effect. Returns its pins.</summary>
    private static string[] IdleLeft(BpfProgram pass, Link[] devices, PinDirectory pins, Rollback rollback) =>
        [.. pins.FindXdpPublicLinks().Append(pins.XdpPrivateLink).Where(pin => XdpHook.TryIdleLeft(pin, pass, devices, rollback))];

    private static string? ObstacleOnTransmitting(Link device) =>
        XdpFeaturesReader.Read(device.Ifindex)?.HasFlag(XdpFeatures.Transmit) == false
            ? $"{device.Name} does not transmit what XDP redirects to it"
            : null;

    /// <summary>The programs in TC cannot forward packets without a length (BIG TCP).</summary>
    private static void WarnOfLargePackets(Link link, List<string> warnings)
    {
        if (link.MergedMax > TellableMax)
        {
            warnings.Add(
                $"interface {link.Name} merges received packets (GRO) up to {link.MergedMax} bytes, but packets above {TellableMax} bytes "
                + "cannot be forwarded; to fix it: " +
                $"`ip link set dev {link.Name} gro_max_size {TellableMax} gro_ipv4_max_size {TellableMax}`");
        }
    }

    /// <summary>The kernel cannot split packets that a NIC has merged (LRO), and several drivers refuse XDP while they merge.</summary>
    private static void DisableMerging(Link link, NetworkSnapshot network, List<string> warnings)
    {
        foreach (Link receiver in network.ReceiversOf(link))
        {
            try
            {
                NetworkDriver.DisableReceiveMerging(receiver.Name);
            }
            catch (BpfException e)
            {
                warnings.Add(
                    $"interface {receiver.Name} merges received packets (LRO), and merged packets are lost; `ethtool -K {receiver.Name} "
                    + $"lro off` failed: {e.Message}");
            }
        }
    }

    /// <summary>Many drivers transmit redirected frames only from an interface that has a program itself.</summary>
    private static XdpHook? AttachPass(
        BpfProgram pass, Link device, ModeChoice choice, PinDirectory pins, List<string> warnings, Rollback rollback)
    {
        try
        {
            return XdpHook.Attach(pass, device, pins.XdpPrivateLink, XdpMode.Native, warnings, rollback);
        }
        catch (DataPlaneException e)
        {
            // A program of somebody else is sufficient too.
            if (XdpFeaturesReader.Read(device.Ifindex) is { } features && features.HasFlag(XdpFeatures.Transmit))
                return null;
            string doubt =
                $"interface {device.Name} has no native XDP program of GaleLB, so its driver may not transmit redirected frames: "
                + $"{e.Message}";
            if (choice.IsAutomatic)
                throw new NativeXdpException(doubt, e);
            warnings.Add(doubt);
            return null;
        }
    }
}

using System.Net;
using GaleLb.Configuration.Writing;
using GaleLb.State.Addresses;
using GaleLb.State.Settings;

namespace GaleLb.Import.Keepalived;

/// <summary>Turns the addresses of VRRP instances that no service uses into floating sections.</summary>
internal sealed class KeepalivedFloating(Statement root, ImportedSetup setup)
{
    private readonly ILookup<(string, string), Statement> _blocks = root.Children.ToLookup(block => (block.Keyword, block.Name));
    private readonly KeepalivedPrograms _programs = new(root, setup);

    /// <summary>Groups that share an address are from the files of several machines.</summary>
    private readonly List<(List<IPAddress> Addresses, List<VrrpGroup> Machines)> _sections = [];

    public bool IsEmpty => _sections.Count == 0;

    /// <summary>How many machines the files show, with or without their addresses.</summary>
    public int MachineCount { get; private set; }

    /// <summary>Finds the sections, and accounts for all instances. The services must have their addresses.</summary>
    public void Collect()
    {
        HashSet<IPAddress> served = [.. setup.Services.SelectMany(service => service.Definition.Addresses)];
        ILookup<Statement, MovingAddress> moving = setup.MovingAddresses.ToLookup(address => address.Instance);
        var members = root.All("vrrp_sync_group").SelectMany(
            group => group.Entries("group").SelectMany(line => line.Words), (group, name) => (Group: group, Name: name));
        ILookup<string, Statement> groups = members.ToLookup(member => member.Name, member => member.Group, StringComparer.Ordinal);
        foreach (var same in root.All("vrrp_instance").GroupBy(instance => Nearest(groups[instance.Name], instance) ?? instance))
        {
            VrrpGroup group = new(same.Key, [.. same]);
            MovingAddress[] all = [.. same.SelectMany(instance => moving[instance])];
            MovingAddress[] free = [.. all.Where(one => !served.Contains(one.Address) && CanFloat(one))];
            foreach (Statement block in free.Length > 0 ? group.Blocks : group.Instances)
                Account(block, floats: free.Length > 0);
            if (free.Length > 0)
                Add(group, free);
            else if (group.Head.Keyword == "vrrp_sync_group")
                setup.Note(group.Head.At, $"vrrp_sync_group: {KeepalivedVocabulary.NoGroups}");
            if (all.Length == 0 && setup.Services.Count == 0)
                setup.BlockOutcome(group.Head.At, $"{group.Head.Name}: this was left out, because a floating section needs an address");
        }
    }

    /// <param name="replicas">The quorum without a witness.</param>
    public IEnumerable<FileEntry> Entries(IPAddress[] replicas)
    {
        HashSet<string> names = new(StringComparer.Ordinal);
        foreach ((List<IPAddress> addresses, List<VrrpGroup> machines) in _sections)
        {
            VrrpGroup first = machines.MaxBy(machine => machine.Priority(setup))!;
            Statement? stays = first.Instances.Select(instance => instance.Find("nopreempt")).FirstOrDefault(line => line is not null);
            if (stays is not null && first.StartsAsMaster)
                setup.Note(stays.At, "nopreempt: keepalived ignores it with state MASTER; set failback = false if you want it");
            FloatingDefinition section = new(ServiceNames.Unique(ServiceNames.Clean(first.Head.Name), names), [.. addresses])
            {
                Prefer = [.. Prefer(machines, replicas).Take(FloatingDefinition.PreferMax)],
                Failback = stays is null || first.StartsAsMaster,
            };
            FileEntry entry = Entry(section, first, first.Priority(setup));
            foreach (VrrpGroup other in machines.Where(other => other != first))
            {
                foreach (SettingDifference key in entry.DifferencesTo(Entry(section, other, first.Priority(setup))))
                    setup.ToDo(other.Head.At, $"{key.Key}: the result follows the preferred machine; this one has {key.Theirs ?? "none"}");
            }

            yield return entry;
        }
    }

    /// <summary>The files of several machines use the same names.</summary>
    private static Statement? Nearest(IEnumerable<Statement> blocks, Statement user) =>
        blocks.MaxBy(block => block.At.File.AsSpan().CommonPrefixLength(user.At.File));

    private void Account(Statement block, bool floats)
    {
        block.Account(floats ? KeepalivedVocabulary.Floating : KeepalivedVocabulary.Instance, setup);
        if (block.Find("strict_mode") is { Words: not [_, "false" or "off" or "no"] } strict)
            setup.Note(strict.At, $"strict_mode: {KeepalivedVocabulary.NoStrictMode}");
        if (block.Find("accept", "no_accept") is not { Keyword: "no_accept" } refusal)
            return;
        if (floats)
            setup.Block(refusal.At, "no_accept: the holder accepts packets to a floating address; drop them in its firewall");
        else
            setup.Note(refusal.At, "no_accept: GaleLB has no such setting, so the services accept packets that keepalived may drop");
    }

    private bool CanFloat(MovingAddress moving)
    {
        string? fault = setup.Machines.Contains($"{moving.Address}")
            ? "it is a machine's own" : FloatingDefinition.FindFault([new("any", [moving.Address])])?.Message;
        if (fault is not null)
            setup.Block(moving.At, $"the address {moving.Address} was left out: {fault}");
        return fault is null;
    }

    private void Add(VrrpGroup group, MovingAddress[] free)
    {
        HashSet<IPAddress> addresses = [.. free.Select(one => one.Address)];
        var section = _sections.FirstOrDefault(known => addresses.Overlaps(known.Addresses), ([], []));
        if (section.Machines.Count == 0 && _sections.Count == FloatingDefinition.SectionsMax)
        {
            setup.Block(group.Head.At, $"{group.Head.Name}: this was left out; a cluster has at most {_sections.Count} floating sections");
            return;
        }

        if (section.Machines.Count == 0)
            _sections.Add(section);
        else if (!addresses.SetEquals(section.Addresses))
            setup.ToDo(group.Head.At, $"{group.Head.Name}: it shares only some addresses with an earlier instance; check the result");
        section.Addresses.AddRange([.. addresses.Except(_sections.SelectMany(known => known.Addresses))]);
        section.Machines.Add(group);
        MachineCount = Math.Max(MachineCount, Math.Max(section.Machines.Count, group.Peers.Length + 1));
        // An instance on another network has other addresses of the same machines.
        if (section.Machines[0].Own.Concat(section.Machines[0].Peers).Any(setup.Replicas.Contains))
            setup.Replicas.AddRange([.. group.Own.Concat(group.Peers).Except(setup.Replicas)]);
        ImportedInterfaces.Collect(free, setup);
        foreach (MovingAddress one in free)
        {
            if (setup.Services.Count > 0)
                setup.Note(one.At, $"{one.Address}: no service has this address, so it floats by itself; remove it if no server needs it");
            if (one.Options.Length > 0)
                setup.Note(one.At, $"{one.Options}: GaleLB adds the address without a label or other options");
            if (one.Subnet is { } subnet && !group.Own.Concat(group.Peers).Any(subnet.Contains))
                setup.ToDo(one.At, $"{subnet}: GaleLB adds no route for this subnet; a replica without an address in it needs one");
        }
    }

    private IPAddress[] Prefer(List<VrrpGroup> machines, IPAddress[] replicas)
    {
        List<IPAddress> others = [.. replicas.Except(machines.SelectMany(machine => machine.Own))];
        List<(IPAddress Address, int Priority)> known = [];
        foreach (VrrpGroup machine in machines)
        {
            IEnumerable<IPAddress> candidates = machine.Own.Intersect(replicas).Concat(others.Except(machine.Peers));
            if (candidates.FirstOrDefault() is not { } own)
                continue;
            if (others.Remove(own) && !setup.Replicas.Contains(own))
                setup.ToDo(machine.Head.At, $"{own} stands for the machine of this file; replace it in the quorum and in prefer");
            known.Add((own, machine.Priority(setup)));
        }

        IPAddress[] ordered = [.. known.OrderByDescending(one => one.Priority).Select(one => one.Address).Distinct()];
        // No machine takes the address from one with the same priority.
        if (machines is not [VrrpGroup only])
            return known.TrueForAll(one => one.Priority == known[0].Priority) ? [] : ordered;
        bool isFirst = only.StartsAsMaster || only.Priority(setup) > VrrpGroup.UsualPriority;
        setup.ToDo(only.Head.At, "prefer: one file does not show the other priorities; check the order, or import all machines' files");
        return isFirst ? [.. ordered, .. others] : [.. others, .. ordered];
    }

    private FileEntry Entry(FloatingDefinition section, VrrpGroup group, int priority)
    {
        KeepalivedTracking checks = new(section, _programs, setup);
        foreach (Statement block in group.Blocks)
        {
            bool allowsWeight = block == group.Head || group.Head.Find("sync_group_tracking_weight", "global_tracking") is not null;
            foreach (Statement list in block.All("track_script").Concat(block.All("track_process")))
                Track(list, checks, allowsWeight);
        }

        checks.NoteMergedTimes();
        (string[] onHold, string[] onRelease) = _programs.ReadNotify(group.Blocks, priority);
        if (section.Failback)
        {
            // With on_hold, the section may need start_time, with which rise does not count.
            foreach (Statement delay in group.Instances.SelectMany(instance => instance.All("preempt_delay")))
                KeepalivedTimes.NotePreemptDelay(delay, onHold.Length == 0 ? checks.Section.HealthCheck : null, setup);
        }

        if (checks.Section.HealthCheck is null)
            setup.Note(group.Head.At, $"{group.Head.Name}: it tracks no script or process, so the address stays when a server fails");
        else if (onHold.Length > 0)
            setup.ToDo(group.Head.At, "if on_hold starts the checked server, add start_time; otherwise no replica passes without it");
        if (checks.Section.HealthCheck is not null && setup.Services.Count > 0)
            setup.ToDo(group.Head.At, "if the floating section checks the balancer that GaleLB replaces, remove that check");
        bool leavesAtOnce = checks.Section.HealthCheck is not null && onRelease.Length > 0;
        if (leavesAtOnce)
            setup.Note(group.Head.At, "wait_after_failure: the address leaves a failed server at once; set true for a shared disk");
        (string Key, string[] Words)[] programs = [("exec", checks.Exec), ("on_hold", onHold), ("on_release", onRelease)];
        foreach ((_, string[] words) in programs)
            _programs.NoteFormat(words);
        var keys = programs.Where(one => one.Words.Length > 0).Select(one => new Setting(one.Key, TomlLine.List(one.Words)));
        FileEntry entry = SettingsEntries.Of(checks.Section with { WaitsAfterFailure = !leavesAtOnce });
        return entry with { Keys = [.. entry.Keys, .. keys] };
    }

    private void Track(Statement list, KeepalivedTracking checks, bool allowsWeight)
    {
        string kind = list.Keyword == "track_script" ? "vrrp_script" : "vrrp_track_process";
        if (list.Words.Length > 1)
            setup.Block(list.At, $"{list.Keyword} {list.Name}: expected the name in braces; this check was left out");
        foreach (Statement entry in list.Children)
        {
            if (Nearest(_blocks[(kind, entry.Keyword)], entry) is { } tracked)
                checks.Add(entry, tracked, allowsWeight);
            else
                setup.Block(entry.At, $"{entry.Keyword}: there is no {kind} with this name, so this check was left out");
        }
    }
}

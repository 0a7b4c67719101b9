using System.Collections.Immutable;
using System.Net;
using GaleLb.State.Addresses;
using GaleLb.State.Formats;
using GaleLb.State.Services;

namespace GaleLb.State.Keys;

/// <summary>The keys of <c>[[floating]]</c> that replicas share.</summary>
public static class FloatingKeys
{
    public static readonly KeyTable<FloatingDefinition> All = new(new("", []));

    public static readonly Key<FloatingDefinition> Name = All.Add<string>(new(
        tag: 1, "name", new TextKind(TextForm.FloatingName), f => f.Name, (f, v) => f with { Name = v })
    {
        Help = "Name of the section, unique in the cluster.",
        IsRequired = true,
        InDigest = InDigest.Never,
    });

    public static readonly Key<FloatingDefinition> Addresses = All.Add<ImmutableArray<IPAddress>>(new(
        tag: 2, "addresses", AddressList(FloatingDefinition.AddressesMax), f => f.Addresses, (f, v) => f with { Addresses = v })
    {
        Help = "Addresses that move together. No machine may have them as its own.",
        IsRequired = true,
    });

    public static readonly Key<FloatingDefinition> Prefer = All.Add<ImmutableArray<IPAddress>>(new(
        tag: 3, "prefer", AddressList(FloatingDefinition.PreferMax), f => f.Prefer, (f, v) => f with { Prefer = v })
    {
        Help = "Replicas that get the addresses before others, in this order, by their ip in the quorum.",
    });

    public static readonly Key<FloatingDefinition> Failback = All.Add<bool>(new(
        tag: 4, "failback", KeyKinds.Flag, f => f.Failback, (f, v) => f with { Failback = v })
    {
        Help = "Whether the addresses return to a preferred replica that has recovered.",
    });

    public static readonly Key<FloatingDefinition> Unit = All.Add<string>(new(
        tag: 5, "unit", new TextKind(TextForm.UnitName), f => f.Unit, (f, v) => f with { Unit = v })
    {
        Help = "Unit of systemd that must be active.",
        WhenOmitted = "none",
    });

    public static readonly Key<FloatingDefinition> Process = All.Add<string>(new(
        tag: 6, "process", new TextKind(TextForm.ProcessName), f => f.Process, (f, v) => f with { Process = v })
    {
        Help = "Name of a process that must exist.",
        WhenOmitted = "none",
    });

    public static readonly Key<FloatingDefinition> Check = All.Add<ServiceCheck?>(new(
        tag: 7, "check", new TableKind<ServiceCheck>(CheckKeys.All), f => f.HealthCheck, (f, v) => f with { HealthCheck = v })
    {
        Help = "Check of a port of the replica, and the times of all checks.",
        WhenOmitted = "none",
    });

    public static readonly Key<FloatingDefinition> IfAllFail = All.Add<long>(new(
        tag: 8, "if_all_fail", new ChoiceKind(new("release", 0), new("keep", 1)), f => f.StaysIfAllFail ? 1 : 0,
        (f, v) => f with { StaysIfAllFail = v == 1 })
    {
        Help = "Whether a replica holds the addresses although none passes the checks.",
    });

    public static readonly Key<FloatingDefinition> StartTime = All.Add<long>(new(
        tag: 9, "start_time", new DurationKind(DurationKind.Second, DurationKind.Hour), f => f.StartTimeMs,
        (f, v) => f with { StartTimeMs = v })
    {
        Help = "For a server that needs the address to start: only the holder runs the checks, and they must pass within this time.",
        WhenOmitted = "all replicas run the checks",
    });

    public static readonly Key<FloatingDefinition> Programs = All.Add<bool>(new(
        tag: 10, "programs", KeyKinds.Flag, f => f.HasPrograms, (f, v) => f with { HasPrograms = v })
    {
        Help = "Whether the file of each replica names programs. It follows from exec, on_hold and on_release, and stands for them in "
            + "exports.",
    });

    public static readonly Key<FloatingDefinition> ProgramTimeout = All.Add<long>(new(
        tag: 11, "program_timeout", new DurationKind(DurationKind.Second, 600 * DurationKind.Second), f => f.ProgramTimeoutMs,
        (f, v) => f with { ProgramTimeoutMs = v })
    {
        Help = "Time after which on_hold and on_release are killed. A planned move waits at most this long.",
    });

    public static readonly Key<FloatingDefinition> WaitAfterFailure = All.Add<bool>(new(
        tag: 12, "wait_after_failure", KeyKinds.Flag, f => f.WaitsAfterFailure, (f, v) => f with { WaitsAfterFailure = v })
    {
        Help = "Whether the next holder waits for on_release also after a failed check, as a shared disk needs. With false, the addresses "
            + "move at once.",
        Since = StateVersions.QuickReleases,
    });

    /// <summary>The field of the settings or of the state that has all sections.</summary>
    internal static KeyTable<T> WithFloating<T>(
        this KeyTable<T> table, byte tag, Func<T, ImmutableArray<FloatingDefinition>> get,
        Func<T, ImmutableArray<FloatingDefinition>, T> set)
        where T : class
    {
        ListKind<FloatingDefinition> kind = new(new(static (scoped ref c, one) => c.Tagged(All, one)), FloatingDefinition.SectionsMax);
        table.Add<ImmutableArray<FloatingDefinition>>(new(tag, "floating", kind, get, set) { Since = StateVersions.FloatingAddresses });
        return table;
    }

    private static ListKind<IPAddress> AddressList(int countMax) =>
        new(KeyKinds.Address, countMax, "a list of IP addresses such as [\"192.0.2.10\"]");
}

using System.Collections.Immutable;
using System.Net;
using GaleLb.Configuration.Options;
using GaleLb.Configuration.Writing;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Keys;
using GaleLb.State.Log;
using GaleLb.State.Services;
using GaleLb.State.Settings;

namespace GaleLb.LoadBalancer.Cluster;

/// <summary>Compares the shared settings of this replica's file with a state, and with the file that the cluster last took.</summary>
internal sealed class FileComparison
{
    private readonly ClusterState _state;
    private readonly MemberId _self;
    private readonly LoadBalancerOptions _replica;
    private readonly ImmutableArray<KeyEdit> _newEdits;
    private readonly ClusterSettings _nextBaseline;

    /// <param name="replica">The file that this process has started with.</param>
    /// <param name="ownAddresses">The addresses at which clients reach this replica and no other.</param>
    public FileComparison(
        ClusterSettings file, ClusterState state, MemberId self, LoadBalancerOptions replica, IReadOnlyCollection<IPAddress> ownAddresses)
    {
        (_state, _self, _replica) = (state, self, replica);
        File = file with { Services = [.. file.Services.Select(WithoutOwnAddresses)] };
        File = File.SpelledFor(state.StateVersion);
        bool hasJoinedSince = !state.MemberFiles.IsEmpty && !state.MemberFiles.ContainsKey(self);
        // A replica that has joined with an outdated file must not undo what was applied before it came.
        ClusterSettings taken = hasJoinedSince
            ? replica.ToClusterSettings() with { Services = [.. replica.Services.Select(WithoutOwnAddresses)] }
            : state.MemberFiles.GetValueOrDefault(self)?.Taken ?? state.Baseline;
        taken = taken.SpelledFor(state.StateVersion);
        IsEdited = !SettingsMerge.EditsBetween(taken, File).IsEmpty;
        IsTaken = !IsEdited && !hasJoinedSince;
        _newEdits = IsEdited ? state.EditHistory.FindNew(self, taken, File, state.Baseline) : [];
        _nextBaseline = _newEdits.IsEmpty ? state.Baseline : SettingsMerge.Of(_newEdits, File, state.Baseline).Whole;
        Edits = _newEdits.IsEmpty ? [] : SettingsChange.Between(state.Baseline, _nextBaseline);

        bool AddsOwnAddress(ServiceDefinition service, ServiceDefinition shared) =>
            service.Addresses.Except(shared.Addresses).Any(ownAddresses.Contains);

        // Each file can name its replica's address for a service. In the log, that would take the service from the other replicas.
        ServiceDefinition WithoutOwnAddresses(ServiceDefinition service) =>
            service.Addresses.Any(ownAddresses.Contains)
            && state.Baseline.Services.FirstOrDefault(s => s.Name == service.Name) is { } shared
            && AddsOwnAddress(service, shared)
                ? service with { Addresses = shared.Addresses }
                : service;
    }

    /// <summary>The settings of the file that are meant for the cluster.</summary>
    public ClusterSettings File { get; }

    /// <summary>Whether the file has changed since the cluster last took it.</summary>
    public bool IsEdited { get; }

    /// <summary>Whether the file has changes that the cluster has not had from another file either.</summary>
    public bool HasNewEdits => !_newEdits.IsEmpty;

    /// <summary>What the new edits would change in the baseline.</summary>
    public ImmutableArray<SettingsChange> Edits { get; }

    /// <summary>Whether the log knows the file as this replica's.</summary>
    public bool IsTaken { get; }

    /// <summary>
    /// Whether the only edits are keys that this process has started with, and that the cluster could not store before its state version
    /// was raised. A command that has set such a key since takes precedence.
    /// </summary>
    public bool LacksOnlyRaisedKeys => !Edits.IsEmpty && Edits.All(edit =>
        edit.Keys is [{ Key: "failback", Ours: null, Theirs: "true" }]
        && _state.FindService(edit.Entry.Name)?.Definition is { Failback: null }
        && _replica.Services.Any(started => (started.Name, started.Failback) == (edit.Entry.Name, true)));

    /// <summary>Whether the edits only lead back to a file that the members had before.</summary>
    public bool IsFormer => FormerFiles.Contains(_state, File);

    /// <summary>
    /// Whether a start applies the new edits. Nobody watches a start, so the edits must be known to be later than the cluster's settings,
    /// and must take no address from clients. A staged file waits for all voters.
    /// </summary>
    public bool AppliesAtStart()
    {
        if (!_state.EditHistory.Knows(_self) || IsFormer || _state.Staged is not null)
            return false;
        // A machine's own address may not be there yet, and would count as an edit.
        IEnumerable<SettingsChange> moves = Edits.Where(edit => edit is { Before: not null, After: not null })
            .Where(edit => edit.Keys.Any(key => key.Key == ServiceKeys.Addresses.Name));
        return !FindRemovals().Concat(moves).Any(edit => edit.Entry.Section is FileEntry.Services or FileEntry.Floating);
    }

    /// <summary>Returns the services, nodes, sources and pools in effect that a reload would remove.</summary>
    public IEnumerable<SettingsChange> FindRemovals()
    {
        IEnumerable<string> pathsInEffect = SettingsEntries.Of(SettingsInEffect.Of(_state)).Select(entry => entry.Path);
        return Edits.Where(edit => edit.After is null).IntersectBy(pathsInEffect, edit => edit.Entry.Path);
    }

    /// <summary>Returns the keys in which the file differs from what is in effect. What commands have added is no difference.</summary>
    public string[] FindDifferences()
    {
        HashSet<string> ofFiles = [.. SettingsEntries.Of(_state.Baseline).Select(entry => entry.Path)];
        return
        [
            .. SettingsChange.Between(SettingsInEffect.Of(_state), File)
                .Where(change => change.After is not null || ofFiles.Contains(change.Entry.Path)).SelectMany(change => change.Paths),
        ];
    }

    /// <summary>Returns the command that applies the new edits, and records the file as taken.</summary>
    public ReloadSettings Reload(ImmutableArray<MemberDigest> members) =>
        new(_nextBaseline, members, _self, File, SettingsMerge.Of(_newEdits, File, SettingsInEffect.Of(_state)).Edited);
}

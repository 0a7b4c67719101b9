using System.Collections.Immutable;
using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Log;
using GaleLb.State.Settings;
using GaleLb.State.Texts;

namespace GaleLb.State.Rules;

/// <summary>Records which files the members have, and which edits the cluster has taken from files.</summary>
internal static class MemberFileRules
{
    /// <summary>Runs after a file is applied or reloaded.</summary>
    /// <param name="old">The baseline before. A member without a record has had it so far.</param>
    public static void Follow(Transition t, BaselineChange command, ClusterSettings old, bool hasChanged)
    {
        if (!hasChanged && command is not ReloadSettings)
            return;
        if (t.State.StateVersion >= StateVersions.EditsOnce)
            KeepEdits(t, command, old);
        KeepFiles(t, command, old);
    }

    public static CommandAnswer Confirm(Transition t, ConfirmFile command)
    {
        EditHistory history = t.State.EditHistory.WithMembers(command.Members, t.Index);
        t.State = t.State with { EditHistory = history.Follow(command.Member, [], t.Index) };
        return t.Ok();
    }

    private static void KeepEdits(Transition t, BaselineChange command, ClusterSettings old)
    {
        EditHistory history = t.State.EditHistory.WithMembers(command.Members, t.Index);
        ImmutableArray<KeyEdit> replaced = SettingsMerge.EditsBetween(command.Settings, old);
        if (!replaced.IsEmpty)
            t.State = FormerFiles.Add(t.State, old);
        if (command is ApplySettings)
            history = history.WithdrawUnreached(replaced);
        // A withdrawn change has never been in effect, so any file can bring it again.
        history = command is ReloadSettings { IsWithdrawal: true }
            ? history.Withdraw(replaced)
            : history.Add(SettingsMerge.EditsBetween(old, command.Settings), t.Index);
        if (command is ReloadSettings { IsWithdrawal: false } reload && reload.Member != MemberId.None)
        {
            ClusterSettings taken = t.State.MemberFiles.GetValueOrDefault(reload.Member)?.Taken ?? old;
            ImmutableArray<KeyEdit> edits = SettingsMerge.EditsBetween(taken, reload.File);
            history = history.Follow(reload.Member, edits, t.Index);
            if (edits.Intersect(SettingsMerge.EditsBetween(command.Settings, reload.File)).Any())
                t.Record(EventKind.SettingsChanged, "file", TextCode.OutdatedEdits);
        }

        t.State = t.State with { EditHistory = history };
    }

    private static void KeepFiles(Transition t, BaselineChange command, ClusterSettings old)
    {
        ImmutableSortedDictionary<MemberId, MemberFile> files = t.State.MemberFiles.Clear();
        foreach ((MemberId member, string digest) in command.Members)
        {
            MemberFile file = t.State.MemberFiles.GetValueOrDefault(member) ?? new MemberFile(member, "", old);
            if (command is ReloadSettings reload && reload.Member == member)
            {
                t.State = FormerFiles.Add(t.State, file.Taken);
                file = file with { Taken = reload.File };
            }
            files = files.SetItem(member, digest.Length > 0 ? file with { Running = digest } : file);
        }

        t.State = t.State with { MemberFiles = files, MemberFilesLastChange = t.Index };
    }
}

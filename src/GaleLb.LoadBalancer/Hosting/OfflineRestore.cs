using GaleLb.Configuration.Options;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.Platform;
using GaleLb.State;
using GaleLb.State.Backups;
using GaleLb.State.Settings;

namespace GaleLb.LoadBalancer.Hosting;

/// <summary><c>gale-lb --restore</c>: writes a data directory that also the release of the backup can use.</summary>
internal static class OfflineRestore
{
    /// <summary>Returns the exit code.</summary>
    public static int Run(
        string path, bool keepsAddresses, bool keepsTokens, LoadBalancerOptions options, TextWriter output, TextWriter errors,
        TimeProvider time)
    {
        try
        {
            using FileStream file = File.OpenRead(path);
            Backup backup = Backup.Decode(Backup.ReadFile(file));
            string[] ofTokens = keepsTokens ? [] : Recovery.WarnOfTokens(backup.State.Access.OfCallers);
            if (!keepsTokens)
                backup = backup with { State = backup.State with { Access = backup.State.Access.OnlyOfNodes() } };
            ReplicaIdentity identity = ReplicaIdentity.Find(options, LocalInterface.FindPrivate(options));
            string directory = options.Quorum.DataDirectory;
            if (keepsAddresses && identity.IsMachineOnly)
                throw new InvalidDataException("--keep-addresses needs a file with services, and this one has machine_only");
            ClusterSettings settings = identity.IsMachineOnly ? backup.State.Baseline : new FileSettings(options).Cluster;
            ClusterState state = new Recovery(directory, identity, time).FromBackup(backup, settings, keepsAddresses);
            ReplacedAddresses addresses = new(state, settings);
            string remedy = $"to use the addresses of the file, empty {directory}, and repeat this command with --keep-addresses";
            string[] ofAddresses = keepsAddresses ? addresses.WarnOfOthers() : addresses.Warn(remedy);
            foreach (string warning in identity.IsMachineOnly ? ofTokens : ofAddresses.Concat(ofTokens))
                errors.WriteLine($"warning: {warning}");

            output.WriteLine(
                $"{directory} has the new cluster {state.ClusterId} with state version {state.StateVersion}. Start this replica first. "
                + Recovery.AdviseOnOthers(identity));
            return 0;
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException or InvalidDataException or StartException)
        {
            errors.WriteLine($"gale-lb: {path}: {AccessAdvice.MessageOf(error)}");
            return 1;
        }
    }
}

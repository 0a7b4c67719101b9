using GaleLb.State;

namespace GaleLb.Configuration.Writing;

/// <summary>Says what an export lacks, or is too large for.</summary>
public static class ExportWarnings
{
    /// <summary>Begins the line of an export that has the warning.</summary>
    public const string Prefix = "# Warning: ";

    public static readonly string TooLargeForReplicas =
        $"the file is larger than {ConfigurationFile.BytesMax >> 20} MiB, so it can be applied, but cannot be the lb.toml of a replica. "
        + "Once it is applied, new members need enforce_single_configuration = false. Groups avoid that.";

    /// <summary>Returns the warning about the export of an owner's definitions; null if there is none.</summary>
    /// <param name="group">Empty for what belongs to no group.</param>
    public static string? Find(ClusterState state, string group, long exportBytes)
    {
        long bytes = StateSize.OfOwner(state, group);
        if (bytes > StateSize.OwnerBytesMax)
        {
            return $"these services and nodes take {bytes} bytes in the log, and galectl apply can add at most {StateSize.OwnerBytesMax}. "
                + "Only galectl backup saves them whole.";
        }

        if (group.Length > 0)
        {
            return null;
        }

        string? programs = state.Floating.Any(floating => floating.HasPrograms)
            ? "exports lack exec, on_hold and on_release of [[floating]]. Copy them from the present lb.toml before you replace that."
            : null;
        return exportBytes > ConfigurationFile.BytesMax ? TooLargeForReplicas : programs;
    }
}

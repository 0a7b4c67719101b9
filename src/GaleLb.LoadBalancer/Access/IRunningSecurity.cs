using GaleLb.Configuration.Options;
using GaleLb.LoadBalancer.FindingModel;

namespace GaleLb.LoadBalancer.Access;

/// <summary>Compares the keys and certificates in use with the file. Only a restart changes them.</summary>
internal interface IRunningSecurity
{
    /// <summary>Reads the files of the keys now, and says what a restart would change.</summary>
    IEnumerable<Finding> CompareKeys();

    /// <summary>
    /// Notes the credentials that the file names now. Drops accept_plain and former_cluster_key once their change is finished and the file
    /// lacks them. Returns the options that remain. Not thread-safe.
    /// </summary>
    LoadBalancerSecurityOptions NoteFile(LoadBalancerSecurityOptions onDisk);
}

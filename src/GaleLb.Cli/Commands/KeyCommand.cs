using System.CommandLine;
using GaleLb.Cli.Certificates;
using GaleLb.Platform.Credentials;

namespace GaleLb.Cli.Commands;

/// <summary><c>galectl key create|show</c>: the file of a cluster key. Does not contact a replica.</summary>
internal static class KeyCommand
{
    private const string UsualPath = "/etc/gale-lb/cluster.key";

    public static Command Create(GalectlEnvironment environment) => new("key", "Create the key that secures a cluster")
    {
        WithFile(environment, new("create", "Create a cluster key; each replica needs a copy"), path =>
        {
            if (Path.Exists(path))
                throw new IOException($"{path} already exists and is not overwritten");
            Directory.CreateDirectory(Path.GetDirectoryName(path)!);
            SmallAuthority.Write(path, ClusterKey.Create(), SmallAuthority.Secret);
            return $"{path}: cluster key {ClusterKey.Read(path).Id}; copy it to each replica, and name it in [security] cluster_key";
        }),
        WithFile(environment, new("show", "Print the id of a key, and the public certificate that verifies its replicas"), path =>
        {
            ClusterKey key = ReadToShow(path);
            return $"cluster key {key.Id}\n{key.IssuePublicAuthority()}";
        }),
    };

    /// <summary>Returns the key of the replica on this machine; null, after a warning, if it cannot be read at the usual path.</summary>
    public static ClusterKey? FindUsual(GalectlEnvironment environment)
    {
        try
        {
            return ClusterKey.Read(UsualPath);
        }
        catch (InvalidDataException)
        {
            environment.Error.WriteLine($"warning: the other replicas need --token-file, since {UsualPath} cannot be read");
            return null;
        }
    }

    private static ClusterKey ReadToShow(string path)
    {
        try
        {
            return ClusterKey.Read(path);
        }
        catch (InvalidDataException error) when (error.InnerException is FileNotFoundException or DirectoryNotFoundException)
        {
            throw new InvalidDataException($"{path} does not exist; expected the file of a cluster key: galectl key show FILE", error);
        }
    }

    private static Command WithFile(GalectlEnvironment environment, Command command, Func<string, string> run)
    {
        Argument<string> file = new("FILE") { Description = $"The key (default: {UsualPath})", DefaultValueFactory = _ => UsualPath };
        command.Add(file);
        command.SetAction(parsed =>
            CertsCommand.Run(environment, () => environment.Output.WriteLine(run(Path.GetFullPath(parsed.GetRequiredValue(file))))));
        return command;
    }
}

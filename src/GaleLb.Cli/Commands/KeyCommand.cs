using System.CommandLine;
using System.Security.Cryptography;
using System.Text;
using GaleLb.Cli.Certificates;
using GaleLb.Platform.Credentials;

namespace GaleLb.Cli.Commands;

/// <summary><c>galectl key create|show|upgrade</c>: the file of a cluster key. Does not contact a replica.</summary>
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
            (ClusterKey key, string? stored) = Read(path, "show");
            if (stored is null)
                environment.Error.WriteLine("note: this certificate begins in 1969; if a client refuses that, run: galectl key upgrade");
            return $"cluster key {key.Id}\n{stored ?? key.Authority.ExportCertificatePem()}";
        }),
        WithFile(environment, new("upgrade", "Add a public certificate that all clients can read to a key of 0.3.0 or 0.4.0"), Upgrade),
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

    private static string Upgrade(string path)
    {
        (ClusterKey key, string? stored) = Read(path, "upgrade");
        if (stored is not null)
            return $"{path}: nothing to change; cluster key {key.Id} has its public certificate";
        // Appending keeps the file's owner and permissions, and an interruption cannot damage the key.
        using FileStream file = new(path, FileMode.Append, FileAccess.Write);
        file.Write(Encoding.ASCII.GetBytes($"\n{key.IssuePublicAuthority()}\n"));
        file.Flush(flushToDisk: true);
        return $"{path}: cluster key {key.Id} now has its public certificate; copy the file to each replica, which needs no restart";
    }

    private static (ClusterKey Key, string? PublicAuthority) Read(string path, string command)
    {
        try
        {
            ClusterKey key = ClusterKey.Read(path);
            return (key, key.FindPublicAuthority());
        }
        catch (InvalidDataException error) when (error.InnerException is FileNotFoundException or DirectoryNotFoundException)
        {
            throw new InvalidDataException($"{path} does not exist; expected the file of a cluster key: galectl key {command} FILE", error);
        }
        catch (CryptographicException error)
        {
            throw new InvalidDataException($"{path}: a certificate after the first one is damaged; copy the file from a replica", error);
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

using GaleLb.Platform;
using GaleLb.State.Keys;

namespace GaleLb.LoadBalancer.Access;

/// <summary>Reads secrets_directory for a machine that joins.</summary>
internal static class SecretFiles
{
    private const int FileBytesMax = 1 << 20, BytesMax = 16 << 20;

    /// <summary>Returns the files that a check could name, in base64.</summary>
    /// <exception cref="InvalidDataException">A file cannot be read, or they are too large.</exception>
    public static Dictionary<string, string> Read(string directory)
    {
        Dictionary<string, string> files = new(StringComparer.Ordinal);
        long bytes = 0;
        try
        {
            foreach (FileInfo named in Directory.Exists(directory) ? new DirectoryInfo(directory).GetFiles() : [])
            {
                // Pipes and devices have no length. Opening them could block.
                FileInfo file = named.ResolveLinkTarget(returnFinalTarget: true) as FileInfo ?? named;
                if (!TextKind.IsFileName(named.Name) || file is not { Exists: true, Length: > 0 and <= FileBytesMax })
                    continue;
                if ((bytes += file.Length) > BytesMax)
                    throw new InvalidDataException($"{directory} has more than {BytesMax >> 20} MiB; expected only the files of checks");
                files[named.Name] = Convert.ToBase64String(LimitedFile.TryRead(file.FullName, FileBytesMax) ?? []);
            }
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            throw new InvalidDataException($"gale-lb cannot read {directory}; let its group read the files there: {error.Message}", error);
        }

        return files;
    }
}

using GaleLb.LoadBalancer.FindingModel;
using GaleLb.Platform.Credentials;

namespace GaleLb.LoadBalancer.Access;

/// <summary>Keeps the <see cref="LocalToken"/> in a file for root and for the group of its directory.</summary>
/// <remarks>Create it once the REST port is open: until then, another program could listen there and be sent the token.</remarks>
internal sealed class LocalTokenFile : IAsyncDisposable
{
    private const UnixFileMode Mode = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead;

    private readonly string _path;
    private readonly string? _failure;

    public LocalTokenFile(string directory, int port, string token)
    {
        _path = LocalToken.PathOf(directory, port);
        if (!OperatingSystem.IsLinux())
            throw new PlatformNotSupportedException();
        try
        {
            Directory.CreateDirectory(directory, Mode | UnixFileMode.UserExecute | UnixFileMode.GroupExecute);
            File.Delete(_path);
            using FileStream file = new(
                _path, new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write, UnixCreateMode = Mode });
            // The umask of the service would exclude the group.
            File.SetUnixFileMode(file.SafeFileHandle, Mode);
            file.Write(System.Text.Encoding.ASCII.GetBytes(token));
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            _failure = $"galectl on this machine cannot change anything without a token, since {_path} cannot be written "
                + $"(GALE_RUNTIME_DIRECTORY gives both programs another directory): {error.Message}";
        }
    }

    public IEnumerable<Finding> Read() => Finding.Each(FindingCode.LocalTokenMissing, _failure);

    public ValueTask DisposeAsync()
    {
        if (_failure is null && File.Exists(_path))
            File.Delete(_path);
        return ValueTask.CompletedTask;
    }
}

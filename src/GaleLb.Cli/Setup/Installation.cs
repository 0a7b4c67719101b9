using System.Text;
using GaleLb.Configuration;
using GaleLb.Configuration.Options;
using GaleLb.Configuration.Writing;
using GaleLb.Platform;
using GaleLb.Platform.Credentials;
using GaleLb.State.Keys;
using GaleLb.Storage;

namespace GaleLb.Cli.Setup;

/// <summary>Gives this machine the files of a replica and starts it, or takes all that back.</summary>
internal sealed class Installation
{
    private const string Unit = "gale-lb.service";
    private const UnixFileMode OfGroup = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead;

    private readonly IMachine _machine;
    private readonly string _text;

    /// <summary>Each step takes back one change, and the last one comes first.</summary>
    private readonly Stack<Action> _undo = [];
    private bool _isStarted;

    /// <exception cref="UsageException">The file would have errors.</exception>
    public Installation(IMachine machine, MachineFile file)
    {
        (_machine, _text) = (machine, file.Write());
        ConfigurationResult<LoadBalancerOptions> read = ConfigurationFile.ReadLoadBalancer("", Encoding.UTF8.GetBytes(_text));
        Options = read.Options ?? throw new UsageException($"{read.Errors[0].Key}: {read.Errors[0].Detail}");
    }

    public LoadBalancerOptions Options { get; }

    private string DataDirectory => _machine.Root + Options.Quorum.DataDirectory;

    /// <summary>Fails unless the replica can be installed without overwriting anything.</summary>
    /// <param name="keyId">The key that the machine may already have; null for none.</param>
    public async Task CheckAsync(string? keyId, CancellationToken cancellation)
    {
        if (await _machine.RunAsync("systemctl", ["cat", Unit], cancellation) is { } missing)
            throw new SetupException($"this needs systemd and the package gale-lb; see docs/operations/install.md ({missing})");
        string file = _machine.Root + MachineFile.Path;
        if (File.Exists(file) && !IsReplaceable(File.ReadAllText(file)))
        {
            throw new SetupException(
                $"{MachineFile.Path} was edited, and is not overwritten; move it aside, repeat the command, and then add your edits again");
        }

        if (File.Exists(_machine.Root + MachineFile.KeyPath) && ClusterKey.Read(_machine.Root + MachineFile.KeyPath).Id != keyId)
        {
            string restore = keyId is null ? $". To restore a backup of its cluster, add --cluster-key {MachineFile.KeyPath}" : "";
            throw new SetupException($"{MachineFile.KeyPath} has another key, and is not overwritten; move it aside{restore}");
        }

        PrivateInterfaceOptions ports = Options.PrivateInterface;
        ushort[] needed = [ports.LoadBalancerPort, ports.NodePort, ports.ApiPort];
        if (Array.Find(needed, one => !_machine.IsPortFree(one)) is > 0 and var port)
        {
            throw new SetupException(
                $"a program has TCP port {port}; stop it (ss -ltnp names it), or give a new cluster other ports: galectl init --help");
        }
    }

    /// <summary>Comes before all other checks, since these would only confuse on a machine that is a replica.</summary>
    public static void RequireFreeMachine(IMachine machine)
    {
        const string directory = "/var/lib/gale-lb";
        if (!machine.IsPrivileged)
            throw new SetupException("this command writes to /etc/gale-lb and starts a service; run it as root");
        if (Directory.Exists(machine.Root + directory) && Directory.EnumerateFiles(machine.Root + directory).Any())
        {
            throw new SetupException(
                "this machine is already a replica, and galectl cluster shows of which cluster. If it is to give that up, stop gale-lb, "
                + $"and move {directory} and {MachineFile.Path} aside");
        }
    }

    /// <summary>Writes the files and starts the replica. Returns the names of the secrets that this machine had, and keeps.</summary>
    /// <param name="secrets">Files for secrets_directory, in base64.</param>
    public async Task<List<string>> StartAsync(
        string key, IReadOnlyDictionary<string, string> secrets, bool createsCluster, CancellationToken cancellation)
    {
        CreateDirectory(Path.GetDirectoryName(_machine.Root + MachineFile.Path)!, OfGroup | UnixFileMode.OtherRead);
        // The unit gale-lb-pins gives the key to the group of gale-lb.
        if (!File.Exists(_machine.Root + MachineFile.KeyPath))
            Write(_machine.Root + MachineFile.KeyPath, Encoding.ASCII.GetBytes(key), UnixFileMode.UserRead | UnixFileMode.UserWrite);
        List<string> kept = await WriteSecretsAsync(secrets, cancellation);
        PrepareData(createsCluster);
        Write(_machine.Root + MachineFile.Path, Encoding.UTF8.GetBytes(_text), OfGroup | UnixFileMode.OtherRead);

        _isStarted = true;
        if (await _machine.RunAsync("systemctl", ["enable", "--now", Unit], cancellation) is { } failure)
            throw new SetupException($"gale-lb does not start, and {ReplicaAdvice.Here.Log} says why ({failure})");
        return kept;
    }

    /// <summary>Takes back what <see cref="StartAsync"/> has done. Returns a sentence about the result.</summary>
    public async Task<string> UndoAsync()
    {
        if (_isStarted)
        {
            if (await _machine.RunAsync("systemctl", ["disable", "--now", Unit], CancellationToken.None) is { } failure)
                return $"gale-lb could not be stopped, so its files stay ({failure}).";
            await _machine.RunAsync("gale-lb", ["--config", MachineFile.Path, "--detach"], CancellationToken.None);
        }

        while (_undo.TryPop(out Action? step))
            step();
        return "This machine is as it was before.";
    }

    /// <summary>The comments of the sample differ between releases.</summary>
    private bool IsReplaceable(string present)
    {
        using StreamReader sample = new(typeof(Installation).Assembly.GetManifestResourceStream("lb.toml")!);
        return present == _text || Keys(present).SequenceEqual(Keys(sample.ReadToEnd()));

        static IEnumerable<string> Keys(string text) =>
            text.Split('\n', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries).Where(line => line[0] != '#');
    }

    private async Task<List<string>> WriteSecretsAsync(IReadOnlyDictionary<string, string> secrets, CancellationToken cancellation)
    {
        string directory = _machine.Root + Options.Security.SecretsDirectory;
        List<string> kept = [], written = [];
        foreach ((string name, string content) in secrets.Where(secret => TextKind.IsFileName(secret.Key)))
        {
            if (CreateDirectory(directory, OfGroup))
                written.Add(directory);
            (string path, byte[] bytes) = (Path.Combine(directory, name), Convert.FromBase64String(content));
            if (!Path.Exists(path))
            {
                Write(path, bytes, OfGroup);
                written.Add(path);
            }
            else if (!File.ReadAllBytes(path).AsSpan().SequenceEqual(bytes))
            {
                kept.Add(name);
            }
        }

        if (written.Count > 0 && await _machine.RunAsync("chgrp", ["gale-lb", .. written], cancellation) is { } failure)
            throw new SetupException($"gale-lb could not read the files in {Options.Security.SecretsDirectory} ({failure})");
        return kept;
    }

    private void PrepareData(bool createsCluster)
    {
        CreateDirectory(DataDirectory, UnixFileMode.UserRead | UnixFileMode.UserWrite);
        // An interrupted galectl init may have left one.
        FoundingMark.Take(DataDirectory);
        string[] before = Directory.GetDirectories(DataDirectory);
        _undo.Push(() =>
        {
            Array.ForEach(Directory.GetFiles(DataDirectory), File.Delete);
            foreach (string added in Directory.GetDirectories(DataDirectory).Except(before))
                Directory.Delete(added, recursive: true);
        });
        if (createsCluster)
            FoundingMark.Give(DataDirectory);
    }

    /// <summary>Returns false if it exists. Those who may read it may also enter it.</summary>
    private bool CreateDirectory(string path, UnixFileMode mode)
    {
        if (Directory.Exists(path))
            return false;
        Directory.CreateDirectory(path);
        _undo.Push(() => Directory.Delete(path, recursive: true));
        const UnixFileMode Reading = UnixFileMode.UserRead | UnixFileMode.GroupRead | UnixFileMode.OtherRead;
        SetMode(path, mode | (UnixFileMode)((int)(mode & Reading) >> 2));
        return true;
    }

    private void Write(string path, byte[] content, UnixFileMode mode)
    {
        byte[]? former = File.Exists(path) ? File.ReadAllBytes(path) : null;
        Replace(content);
        _undo.Push(former is null ? () => File.Delete(path) : () => Replace(former));

        void Replace(byte[] bytes)
        {
            DurableFile.Replace(path, bytes);
            SetMode(path, mode);
        }
    }

    private static void SetMode(string path, UnixFileMode mode)
    {
        if (!OperatingSystem.IsWindows())
            File.SetUnixFileMode(path, mode);
    }
}

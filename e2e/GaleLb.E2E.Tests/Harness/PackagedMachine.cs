namespace GaleLb.E2E.Tests.Harness;

/// <summary>
/// A network namespace with its own /etc, /var/lib, /run and BPF file system, as after the installation of the packages. A script stands
/// for systemctl. Removing the namespace ends its replica.
/// </summary>
public sealed class PackagedMachine : IDisposable
{
    private const string Mounts = """
        mount -t overlay etc -o "lowerdir=/etc,upperdir=$0/etc,workdir=$0/work" /etc && mount --bind "$0/lib" /var/lib &&
            mount -t tmpfs -o mode=755 none /run && mount -t bpf bpf /sys/fs/bpf && touch "$0/up" && exec sleep infinity
        """;

    private const string Systemctl = """
        #!/bin/sh
        case $1 in
        enable | start)
            setsid gale-lb --config /etc/gale-lb/lb.toml >>"$(dirname "$0")/../gale-lb.log" 2>&1 </dev/null &
            echo $! >/run/gale-lb.pid
            ;;
        disable | stop | kill)
            pid=$(cat /run/gale-lb.pid)
            if [ "$1" = kill ]; then kill -KILL "$pid"; else kill "$pid"; fi
            while [ -e "/proc/$pid/fd/0" ]; do sleep 0.1; done
            ;;
        esac
        """;

    private readonly string _home;
    private readonly Daemon _mounts;

    private PackagedMachine(string home, Daemon mounts) => (_home, _mounts) = (home, mounts);

    public static async Task<PackagedMachine> BootAsync(NetworkNamespace space, string home)
    {
        foreach (var directory in new[] { "etc/gale-lb", "work", "lib", "bin" })
        {
            Directory.CreateDirectory(Path.Combine(home, directory));
        }

        File.Copy(Path.Combine(Repository.Root, "configs", "lb.toml"), Path.Combine(home, "etc/gale-lb/lb.toml"));
        await File.WriteAllTextAsync(Path.Combine(home, "bin/systemctl"), Systemctl + "\n");
        await Command.SucceedAsync("chmod", "+x", Path.Combine(home, "bin/systemctl"));
        await space.SetAsync("net.ipv4.conf.all.arp_ignore", "1");
        await space.SetAsync("net.ipv4.conf.all.arp_announce", "2");
        var mounts = Daemon.Start(
            space, Path.Combine(home, "boot.log"), "unshare", "--mount", "--propagation", "private", "sh", "-c", Mounts, home);
        await Eventually.HoldsAsync($"{space.Name} has its directories", () => Task.FromResult(File.Exists(Path.Combine(home, "up"))));
        return new(home, mounts);
    }

    public Task<CommandResult> TryAsync(string line, string input = "") => Command.RunWithInputAsync(
        Eventually.Limit * 2, input, "nsenter", "-t", $"{_mounts.Id}", "-m", "-n", $"--wd={Path.GetDirectoryName(_home)}", "env",
        "-u", "GALE_RUNTIME_DIRECTORY", "GALECTL_TIMEOUT=1m",
        $"PATH={_home}/bin:{Path.GetDirectoryName(Repository.Binary("galectl"))}:{Environment.GetEnvironmentVariable("PATH")}",
        "bash", "-euc", line);

    /// <summary>Runs a line that must succeed, in the directory above the machine's own. Returns its output.</summary>
    public async Task<string> RunAsync(string line, string input = "")
    {
        var result = await TryAsync(line, input);
        result.ExitCode.Should().Be(0, "{0}", result);
        return result.Output;
    }

    public void Dispose() => _mounts.Dispose();
}

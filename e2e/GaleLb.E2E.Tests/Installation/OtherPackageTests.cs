namespace GaleLb.E2E.Tests.Installation;

/// <summary>With a directory of its own, since both classes run at the same time.</summary>
public sealed class OtherPackageFixture : PackageFixture;

/// <summary>The RPM packages and the OCI image, which are made from the same executables as the Debian packages.</summary>
[Trait("Category", "Packages")]
public sealed class OtherPackageTests(OtherPackageFixture packages) : IClassFixture<OtherPackageFixture>
{
    private static readonly string Scripts = Path.Combine(Repository.Root, "eng/package");

    [NeedsRpmFact]
    public async Task Rpm_OfEachName_InstallsTheSameProgramsAndUnits()
    {
        await Command.SucceedAsync(Path.Combine(Scripts, "rpm.sh"), packages.Directory);

        foreach (var name in PackageTests.Names)
        {
            var package = Directory.GetFiles(packages.Directory, $"{name}-0*.rpm").Single();
            var listed = (await Command.SucceedAsync("rpm", "-qp", "--qf", @"[%{FILEMODES:perms} %{FILENAMES}\n]", package)).Split('\n');
            listed.Should().Contain($"drwxr-xr-x /usr/share/doc/{name}/docs", "it must go with the package");
            var files = listed.Where(line => line.StartsWith('-')).Select(line => line.Split(' ')[1]);
            var debian = (await Command.SucceedAsync("dpkg-deb", "-c", packages.Deb(name)))
                .Split('\n', StringSplitOptions.RemoveEmptyEntries).Where(line => line[0] == '-')
                .Select(line => line[(line.IndexOf("./", StringComparison.Ordinal) + 1)..]);
            files.Should().BeEquivalentTo(
                debian.Where(
                    file => !file.Contains("/lintian/", StringComparison.Ordinal)
                    && !file.EndsWith("changelog.gz", StringComparison.Ordinal))
                .Select(file => file.Replace("vendor-completions", "site-functions", StringComparison.Ordinal)));
            (await Command.SucceedAsync("rpm", "-qp", "--requires", package)).Should().Contain("libssl.so.3()(64bit)");
        }

        (await Command.SucceedAsync("rpm", "-qp", "--conflicts", Directory.GetFiles(packages.Directory, "gale-lb-0*.rpm").Single()))
            .Should().Be($"galectl < {Repository.Version}\n");

        // Stripping would remove the managed code.
        var root = Path.Combine(packages.Directory, "rpm-root");
        await Command.SucceedAsync(
            "sh", "-c", "mkdir \"$0\" && cd \"$0\" && rpm2cpio ../galectl-0*.rpm | cpio -id --quiet", root);
        (await Command.SucceedAsync(Path.Combine(root, "usr/bin/galectl"), "--version")).Should().Contain(Repository.Version);
    }

    /// <summary>
    /// Podman compares the digests when it loads the image. Here, the programs run with nothing but the image's own files.
    /// </summary>
    [RootFact]
    public async Task Image_Unpacked_RunsEachProgramWithItsOwnLibraries()
    {
        var image = (await Command.SucceedAsync(
            Path.Combine(Scripts, "image.sh"), Path.GetDirectoryName(Repository.Binary("gale-lb"))!, packages.Directory)).Trim();
        var root = Path.Combine(packages.Directory, "image");
        await Command.SucceedAsync("sh", "-c", """
            set -e
            mkdir -p "$0/tree"
            cd "$0"
            tar -xf "../$1"
            cd blobs/sha256
            for blob in *; do echo "$blob  $blob"; done | sha256sum --quiet -c
            for blob in *; do if gzip -t "$blob" 2>/dev/null; then tar -C "$0/tree" -xzf "$blob"; fi; done
            """, root, image);

        foreach (var name in PackageTests.Names)
        {
            (await Command.SucceedAsync(
                "unshare", "--mount", "sh", "-c",
                "mount -t proc proc \"$0/proc\" && exec chroot \"$0\" \"$1\" --version", $"{root}/tree", $"/usr/bin/{name}"))
                .Should().Contain(Repository.Version);
        }
    }

    private sealed class NeedsRpmFactAttribute : FactAttribute
    {
        public NeedsRpmFactAttribute()
        {
            if (!File.Exists("/usr/bin/rpmbuild"))
            {
                Skip = "rpmbuild is missing: apt-get install rpm";
            }
        }
    }
}

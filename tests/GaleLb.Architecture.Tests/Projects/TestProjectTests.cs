namespace GaleLb.Architecture.Tests.Projects;

/// <summary>build.sh finds the tests of a project by its name, or in tests/scripts/tested-with.txt.</summary>
public sealed class TestProjectTests
{
    [Fact]
    public void Projects_WithoutTheirOwnTests_AreListedWithTestProjectsThatExist()
    {
        var rows = Repository.Read("tests/scripts/tested-with.txt").Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Where(line => !line.StartsWith('#')).Select(line => line.Split(' ')).ToArray();
        var projects = Repository.Files("src", "*.csproj").Select(path => Path.GetFileName(path).Split('.')[1]);

        rows.Select(row => row[0]).Should().BeEquivalentTo(projects.Where(name => !HasTests(name)));
        rows.Should().OnlyContain(row => row.Length > 1 && row.Skip(1).All(HasTests));
    }

    private static bool HasTests(string name) => Repository.Files($"tests/GaleLb.{name}.Tests", "*.csproj").Any();
}

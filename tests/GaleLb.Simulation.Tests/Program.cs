using GaleLb.Simulation.Tests;

// Runs `./build.sh sim`. A test runner uses this assembly as a normal test assembly.
return SimulationRunner.Run(args, Console.Out, Console.Error);
